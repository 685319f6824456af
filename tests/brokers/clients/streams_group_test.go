package clients_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"holdfast/internal/config"
	"holdfast/internal/coordinator/streamstopology"
	"holdfast/internal/ops"
	"holdfast/internal/ops/lag"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

// joinWords returns the only member of the streams group "words", once it has all tasks of a source with one partition.
func joinWords(f *fixture.TxnCluster, source string) *brokertest.StreamsMember {
	return brokertest.NewStreamsMember(f.T, f.Admin, "words", "a", source).AwaitTasks("0_0 1_0")
}

// explainWords returns what `group describe` knows about the group "words".
func explainWords(f *fixture.TxnCluster) lag.Group {
	f.T.Helper()
	source := fixture.GapClusterOf(f.Cluster, f.Admin).LagSource()
	list := source.Lags(f.T.Context(), []string{"words"})
	if gaps := source.Explain(f.T.Context(), list, lag.ReadBudget{}); len(gaps) > 0 || list[0].Err != nil {
		f.T.Fatalf("describe the group: %v, %v", list[0].Err, gaps)
	}
	return list[0]
}

func TestStreamsGroup_KeepsItsTasksAndOffsetsWhenTheCoordinatorDies(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.NewTxnCluster(t, 2, 3)
		f.AdminListeners = true
		f.Start()
		f.CreateTopic(f.Admin, "orders", 1, 3)
		f.Produce(f.Admin, "orders", 0, 0, 10)
		fixture.ShareClusterOf(f).Alter(kmsg.ConfigResourceTypeGroupConfig, "words", config.StreamsStandbysKey, "1")
		a := joinWords(f, "orders")
		a.Commit("orders", 4)
		b := brokertest.NewStreamsMember(t, f.Admin, "words", "b", "orders")
		polling.Within(time.Minute).Until(t, "both members have an active task", func() bool {
			return a.Heartbeat() == kafka.ErrNone && b.Heartbeat() == kafka.ErrNone && explainWords(f).State == "Stable" && b.Tasks() != ""
		})
		state := func() string {
			g := explainWords(f)
			text := fmt.Sprintf("%s %s, epochs %d %d %d, lag %d; a: %s; b: %s", g.Type, g.State, g.Epoch, a.Epoch, b.Epoch, g.Lag,
				a.Tasks(), b.Tasks())
			for _, p := range g.Offsets {
				text += fmt.Sprintf("; %s at %d by %q", p.Topic, p.Committed, p.Member)
			}
			return text
		}
		before := state()
		if !strings.Contains(before, "streams Stable") || !strings.Contains(before, "standby 1_0") || strings.Contains(before, `by ""`) ||
			!strings.Contains(before, "orders at 4") || !strings.Contains(before, "words-repartition at -1") {
			t.Fatalf("the group is %q, want a standby task and an owner of both partitions", before)
		}

		f.Coordinator(f.Admin, "words").Kill(1)
		a.AwaitTasks(a.Tasks())
		b.AwaitTasks(b.Tasks())
		for range 12 { // longer than a session
			a.Run(time.Second)
			brokertest.WantCode(t, "a heartbeat of b", b.Heartbeat(), kafka.ErrNone)
		}
		if after := state(); after != before {
			t.Errorf("after the failover the group is %q, want %q", after, before)
		}
		want := map[string]float64{"kafka_consumergroup_lag": 6, "kafka_consumergroup_members": 2}
		if got := f.SumMetrics("orders", want); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("metrics = %v, want %v", got, want)
		}
		b.Leave()
		a.AwaitTasks("0_0 1_0").Commit("orders", 10)
	})
}

func TestStreamsGroup_OffsetsOfItsInputsDoNotExpireWhileItRuns(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.NewTxnCluster(t, 2, 1, "offsets.retention.minutes", "1", "offsets.retention.check.interval.ms", "5000")
		f.Start()
		f.CreateTopic(f.Admin, "orders", 1, 1)
		f.CreateTopic(f.Admin, "former", 1, 1)
		f.SeekGroup("words", "former", 0)
		f.SeekGroup("words", "orders", 0)
		m := joinWords(f, "orders")
		m.Commit("words-repartition", 0)
		want := func(when string, offsets ...int64) {
			t.Helper()
			for i, topic := range []string{"orders", "words-repartition", "former"} {
				if got := f.Position("words", topic); got != offsets[i] {
					t.Errorf("%s, the offset in %s is %d, want %d", when, topic, got, offsets[i])
				}
			}
		}
		want("after the join", 0, 0, 0)
		m.Run(3 * time.Minute)
		want("while the group runs", 0, 0, -1)
		deleted, err := kadm.NewClient(f.Admin).DeleteOffsets(t.Context(), "words", kadm.TopicsSet{"orders": {0: {}}})
		if err != nil || deleted.Error() == nil {
			t.Errorf("deleting the offset of an input: %v, %v, want a refusal", deleted, err)
		}
		m.Leave()
		time.Sleep(2 * time.Minute)
		if groups, err := kadm.NewClient(f.Admin).ListGroups(t.Context()); err != nil || len(groups) > 0 {
			t.Errorf("after the retention of offsets the groups are %v, %v, want none", groups, err)
		}
	})
}

func TestStreamsGroup_RetentionWaitsForIt(t *testing.T) {
	withUnreadRig(t, 1, nil, func(f unreadRig) {
		m := brokertest.NewStreamsMember(f.T, f.Admin, "billing", "a", "orders").AwaitTasks("0_0 1_0")
		f.segments(3)
		f.wantStart(0, "before the first commit")
		m.Run(time.Second)
		m.Commit("orders", 15)
		f.wantStart(10, "after a commit in the second segment")
		m.Leave()
		f.wantStart(10, "while the application is stopped")
	})
}

func TestStreamsGroup_ThatIsNotReadyHasNoOtherCause(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.NewTxnCluster(t, 2, 1)
		f.Start()
		f.CreateTopic(f.Admin, "orders", 1, 1)
		f.Produce(f.Admin, "orders", 0, 0, 10)
		m := brokertest.NewStreamsMember(t, f.Admin, "words", "a", "orders", "missing")
		for _, offsets := range []string{"without", "with"} {
			m.AwaitSays("status 1", "missing")
			m.Run(time.Minute)
			g := explainWords(f)
			if causes := g.Causes(); g.State != "NotReady" || len(causes) != 1 || causes[0].Reason != lag.NotReady {
				t.Errorf("%s offsets: state %s with the causes %+v, want NotReady as the only cause", offsets, g.State, causes)
			}
			m.Leave()
			f.SeekGroup("words", "orders", 4)
		}
	})
}

func TestStreamsGroup_DoesNotReplaceAChangelogThatIsDeletedWhileItRuns(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.NewTxnCluster(t, 2, 3)
		f.Start()
		f.CreateTopic(f.Admin, "orders", 1, 3)
		m := joinWords(f, "orders")
		id := brokertest.SoftDelete(t, f.Admin, "words-changelog")
		m.AwaitSays("UNKNOWN_MEMBER_ID")
		f.Coordinator(f.Admin, "words").Kill(1)
		m = brokertest.NewStreamsMember(t, f.Admin, "words", "restarted", "orders")
		m.AwaitSays("status 3", "topic undelete")
		m.Run(time.Minute)
		m.AwaitTasks("").AwaitSays("status 3", "topic undelete")
		brokertest.UndeleteAs(t, f.Admin, id, "words-changelog")
		m.Run(time.Minute)
		if m.Says != "" || m.Tasks() != "0_0 1_0" {
			t.Errorf("after the undelete the member has the tasks %q, and is told %q", m.Tasks(), m.Says)
		}
		m.Leave()

		// A reset deletes the internal topics while the application is stopped.
		brokertest.SoftDelete(t, f.Admin, "words-changelog")
		m.AwaitTasks("0_0 1_0")
	})
}

// startEnforcing starts a broker that enforces ACLs, with the topic "orders". It returns the client of a super user,
// and a function that creates a user with the given ACLs and returns that user's client.
func startEnforcing(t *testing.T) (*kgo.Client, func(user string, rules ...access.Rule) *kgo.Client) {
	r := brokertest.NewStandalone(t, 154, "listeners", "PLAINTEXT://"+brokertest.StandaloneAddress+",SASL_PLAINTEXT://broker:9093",
		"super.users", "User:ANONYMOUS;User:root", "offsets.topic.num.partitions", "1")
	r.MustStart()
	root := r.Client()
	logIn := func(name string, rules ...access.Rule) *kgo.Client {
		user := kadm.UpsertSCRAM{User: name, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "of " + name}
		if _, err := kadm.NewClient(root).AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{user}); err != nil {
			t.Fatal(err)
		}
		for _, x := range rules {
			q := &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{ResourceType: kmsg.ACLResourceType(x.Resource),
				ResourceName: x.Name, ResourcePatternType: kmsg.ACLResourcePatternType(x.Pattern), Principal: "User:" + name, Host: x.Host,
				Operation: kmsg.ACLOperation(x.Operation), PermissionType: kmsg.ACLPermissionTypeAllow}}}
			code := brokertest.Request[*kmsg.CreateACLsResponse](t, root, q).Results[0].ErrorCode
			brokertest.WantCode(t, "an ACL for "+name, kafka.ErrorCode(code), kafka.ErrNone)
		}
		return r.Client(kgo.SeedBrokers("broker:9093"), kgo.SASL(scram.Auth{User: name, Pass: user.Password}.AsSha256Mechanism()))
	}
	r.CreateTopic(root, "orders", 1)
	root = logIn("root")
	(&brokertest.Cluster{T: t}).SetForAll(root, config.SecurityModeKey, "enforce")
	return root, logIn
}

func TestStreamsGroup_UnderEnforcedACLs(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		root, logIn := startEnforcing(t)
		orders, words := []access.Name{access.ParseName("orders")}, []access.Name{access.ParseName("words")}
		internal := access.ParseName("words-*")
		member := func(user string, rules []access.Rule) *brokertest.StreamsMember {
			return brokertest.NewStreamsMember(t, logIn(user, rules...), "words", user, "orders")
		}

		blind := member("blind", access.Consumer.Rules("", orders, words))
		blind.AwaitSays("TOPIC_AUTHORIZATION_FAILED", "DESCRIBE", "words-changelog")

		reader := member("reader", access.Consumer.Rules("", append(orders, internal), words))
		reader.AwaitSays("status 3", "CREATE", `"words-`)
		if topics, err := kadm.NewClient(root).ListTopics(t.Context()); err != nil || fmt.Sprint(topics.Names()) != "[orders]" {
			t.Errorf("without Create the topics are %v, %v, want only orders", topics.Names(), err)
		}
		reader.Leave()

		app := member("app", access.Streams.Rules("", orders, words)).AwaitTasks("0_0 1_0")
		app.Commit("orders", 0)
		app.Commit("words-repartition", 0)

		// Read on the group is not enough to learn the topology, or the tasks of a running member.
		blind.ID, blind.Epoch = app.ID, app.Epoch
		blind.AwaitSays("TOPIC_AUTHORIZATION_FAILED")
		for c, want := range map[*kgo.Client]kafka.ErrorCode{app.Client: kafka.ErrNone, blind.Client: kafka.ErrTopicAuthorizationFailed} {
			q := &kmsg.StreamsGroupDescribeRequest{Groups: []string{"words"}}
			got := brokertest.Request[*kmsg.StreamsGroupDescribeResponse](t, c, q)
			brokertest.WantCode(t, "StreamsGroupDescribe", kafka.ErrorCode(got.Groups[0].ErrorCode), want)
			stored, err := ops.Do(t.Context(), c, time.Minute, streamstopology.Operation, streamstopology.Query{Group: "words"})
			if isTold := len(stored.Topology) > 0; isTold != (want == kafka.ErrNone) || !errors.Is(err, kerr.ErrorForCode(int16(want))) {
				t.Errorf("the topology has %d bytes and the error %v, want the error %v", len(stored.Topology), err, want)
			}
		}
	})
}

func TestStreamsGroup_HealthAndTheDoctorWarnOfMissedRecordsWhileItRuns(t *testing.T) {
	withGapRig(t, 1, func(s fixture.GapCluster) {
		s.Produce(s.Admin, "orders", 0, 0, 20)
		m := brokertest.NewStreamsMember(s.T, s.Admin, "billing", "a", "orders").AwaitTasks("0_0 1_0")
		m.Commit("orders", 5)
		wantAboutGroups(s, "health:; doctor:; advice:")
		m.Leave()
		alter(s, "retention.ms", "5000")
		time.Sleep(10 * time.Second)
		alter(s, "retention.ms", "-1")
		s.WantMissed("billing", "retention 5 to 19")
		wantAboutGroups(s, "health:; doctor:; advice: behind-retention")
		m.AwaitTasks("0_0 1_0").Run(10 * time.Second)
		wantAboutGroups(s, "health: missed-records; doctor: behind-retention; advice:")
	})
}
