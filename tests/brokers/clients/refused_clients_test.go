package clients_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/lag"
	"holdfast/internal/platform/clock"
	"holdfast/internal/serving/drop"
	"holdfast/tests/harness/brokertest"
)

// groupWithRefusals returns a group with its history and its refused clients. The group need not exist.
func groupWithRefusals(t *testing.T, c *kgo.Client, name string) lag.Group {
	t.Helper()
	source := lag.Source{Conn: &ops.Conn{Client: c, Clock: clock.Real{}}, Timeout: 10 * time.Second}
	list := source.Lags(t.Context(), []string{name})
	if failed := source.FindHistory(t.Context(), list); len(failed) > 0 {
		t.Fatalf("history of %s: %+v", name, failed)
	}
	source.FindRefused(t.Context(), list)
	return list[0]
}

func TestOldProtocol_IsNamedUntilTheClientStops(t *testing.T) {
	withDropRig(t, func(s dropRig) {
		t := s.T
		s.Produce(s.c, "orders", 0, 0, 5)
		pinned := kversion.V0_10_2()
		pinned.SetMaxKeyVersion(kmsg.ApiVersions.Int16(), -1) // Like sarama, it does not ask which versions the broker has.
		old := s.Client(kgo.ClientID("telegraf"), kgo.MaxVersions(pinned), kgo.ConsumerGroup("metrics"),
			kgo.ConsumeTopics("orders"), kgo.Balancers(kgo.RangeBalancer()))
		time.Sleep(30 * time.Second)
		ofHealth, ofDoctor := s.clientWarnings()
		if ofHealth != "" || !strings.Contains(ofDoctor, `old-protocol the brokers refuse client "telegraf"`) {
			t.Errorf("want only the doctor to name the client; health: %s\ndoctor: %s", ofHealth, ofDoctor)
		}
		g := groupWithRefusals(t, s.c, "metrics")
		if causes := g.Causes(); len(causes) != 1 || causes[0].Reason != lag.ConsumerRefused {
			t.Errorf("causes = %+v, want only that the consumer is refused", causes)
		}
		old.Close()
		time.Sleep(drop.RefusedFor + time.Second)
		s.wantClientWarnings(0)
	})
}

func TestRequestFailures_CountOldVersionsButNoNegotiation(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		r := brokertest.NewStandalone(t, 96, "admin.listen", brokertest.StandaloneAdminAddress)
		r.MustStart()
		for _, q := range []kmsg.Request{&kmsg.ApiVersionsRequest{Version: 99}, &kmsg.FetchRequest{Version: 3},
			&kmsg.ProduceRequest{Version: 2}} {
			c, err := r.World.Network.Host("client").Dial(brokertest.StandaloneAddress, time.Second)
			if err != nil {
				t.Fatal(err)
			}
			if _, err = c.Write(kmsg.NewRequestFormatter().AppendRequest(nil, q, 1)); err != nil {
				t.Fatal(err)
			}
			brokertest.Settle()
			_ = c.Close() // The broker may have closed it already.
		}
		got := map[string]float64{}
		for _, m := range r.MetricFamilies()["holdfast_request_failures_total"].GetMetric() {
			got[m.GetLabel()[0].GetValue()] = brokertest.ValueOf(m)
		}
		if want := map[string]float64{"ApiVersions": 0, "Fetch": 1, "Produce": 1}; !maps.Equal(got, want) {
			t.Errorf("failures = %v, want %v", got, want)
		}
	})
}

func TestDeniedConsumer_IsNamedByItsGroupUntilItGetsAccess(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		r := brokertest.NewStandalone(t, 95, "listeners", "PLAINTEXT://"+brokertest.StandaloneAddress+",SASL_PLAINTEXT://broker:9093",
			"super.users", "User:ANONYMOUS", "offsets.topic.num.partitions", "1")
		r.MustStart()
		setup := r.Client()
		r.CreateTopic(setup, "orders", 1)
		user := kadm.UpsertSCRAM{User: "ann", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "of ann"}
		if _, err := kadm.NewClient(setup).AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{user}); err != nil {
			t.Fatal(err)
		}
		ann := r.Client(kgo.SeedBrokers("broker:9093"), kgo.ClientID("app"),
			kgo.SASL(scram.Auth{User: user.User, Pass: user.Password}.AsSha256Mechanism()))
		(&brokertest.Cluster{T: t}).SetForAll(setup, "security.mode", "enforce")
		topics, err := kadm.NewClient(setup).ListTopics(t.Context(), "orders")
		if err != nil {
			t.Fatal(err)
		}
		lookup := &kmsg.FindCoordinatorRequest{CoordinatorKey: "billing", CoordinatorKeys: []string{"billing"}}
		join, fetch := kmsg.NewPtrJoinGroupRequest(), kmsg.NewPtrFetchRequest()
		join.Group = "billing"
		fetch.Topics = []kmsg.FetchRequestTopic{{Topic: "orders", TopicID: topics["orders"].ID,
			Partitions: []kmsg.FetchRequestTopicPartition{kmsg.NewFetchRequestTopicPartition()}}}
		group := func(op kadm.ACLOperation) *kadm.ACLBuilder { return kadm.NewACLs().Groups("billing").Operations(op) }
		topic := func(op kadm.ACLOperation) *kadm.ACLBuilder { return kadm.NewACLs().Topics("orders").Operations(op) }
		for _, step := range []struct {
			request kmsg.Request
			want    string
			cure    *kadm.ACLBuilder
		}{
			{lookup, `FindCoordinator, and the ACLs deny its user the DESCRIBE permission on group "billing"`, group(kadm.OpDescribe)},
			{join, `JoinGroup, and the ACLs deny its user the READ permission on group "billing"`, group(kadm.OpRead)},
			{&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("orders")}}},
				"Metadata, and the ACLs deny its user the DESCRIBE permission on topic orders", topic(kadm.OpDescribe)},
			{fetch, "Fetch, and the ACLs deny its user the READ permission on topic orders", topic(kadm.OpRead)},
		} {
			for range 2 {
				time.Sleep(15 * time.Second)
				for _, q := range []kmsg.Request{lookup, step.request} {
					if _, err := ann.SeedBrokers()[0].Request(t.Context(), q); err != nil {
						t.Fatal(err)
					}
				}
			}
			g := groupWithRefusals(t, setup, "billing")
			if got := g.LastRefusal(); len(g.Refused) != 1 || !strings.Contains(got, step.want) {
				t.Errorf("the group's refusals: %q, want only %q", got, step.want)
			}
			cure := step.cure.Allow("User:ann").AllowHosts("*").ResourcePatternType(kadm.ACLPatternLiteral)
			if _, err := kadm.NewClient(setup).CreateACLs(t.Context(), cure); err != nil {
				t.Fatal(err)
			}
			if g = groupWithRefusals(t, setup, "billing"); len(g.Refused) > 0 {
				t.Errorf("after the grant, want no refusal: %s", g.LastRefusal())
			}
		}
	})
}

// A stranger that could create groups could fill the metrics with them, and so fire the alert of groups-without-metrics.
func TestDeniedClient_CreatesNoGroup(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		r := brokertest.NewStandalone(t, 97, "listeners", "PLAINTEXT://"+brokertest.StandaloneAddress+",SASL_PLAINTEXT://broker:9093",
			"super.users", "User:ANONYMOUS", "offsets.topic.num.partitions", "1", "group.initial.rebalance.delay.ms", "0")
		r.MustStart()
		anonymous := r.Client()
		r.CreateTopic(anonymous, "orders", 1)
		logIn := func(name string) *kgo.Client {
			user := kadm.UpsertSCRAM{User: name, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "of " + name}
			if _, err := kadm.NewClient(anonymous).AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{user}); err != nil {
				t.Fatal(err)
			}
			return r.Client(kgo.SeedBrokers("broker:9093"), kgo.SASL(scram.Auth{User: name, Pass: user.Password}.AsSha256Mechanism()))
		}
		root, nobody := logIn("root"), logIn("nobody")
		r.Settings[slices.IndexFunc(r.Settings, func(s config.Setting) bool { return s.Key == "super.users" })].Value = "User:root"
		r.Restart()
		anonymous = r.Client()
		(&brokertest.Cluster{T: t}).SetForAll(root, "security.mode", "enforce")
		topics, err := kadm.NewClient(root).ListTopics(t.Context(), "orders")
		if err != nil {
			t.Fatal(err)
		}
		kadm.NewClient(root).FindGroupCoordinators(t.Context(), "any") // This creates the offsets topic.
		time.Sleep(5 * time.Second)
		for name, c := range map[string]*kgo.Client{"anonymous": anonymous, "nobody": nobody, "root": root} {
			for _, q := range groupCreations(name, topics["orders"].ID) {
				if _, err := c.SeedBrokers()[0].Request(t.Context(), q); err != nil {
					t.Fatal(err)
				}
			}
		}
		listed, err := kadm.NewClient(root).ListGroups(t.Context())
		want := []string{"root-classic", "root-commit", "root-consumer", "root-seek", "root-share"}
		if got := listed.Groups(); err != nil || !slices.Equal(got, want) {
			t.Errorf("groups = %q (%v), want only those of the authorized user, %q", got, err, want)
		}
	})
}

// groupCreations returns requests that each create a group whose name begins with `prefix`.
func groupCreations(prefix string, orders [16]byte) []kmsg.Request {
	commit, join := kmsg.NewPtrOffsetCommitRequest(), kmsg.NewPtrJoinGroupRequest()
	commit.Group = prefix + "-commit"
	commit.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "orders", TopicID: orders,
		Partitions: []kmsg.OffsetCommitRequestTopicPartition{kmsg.NewOffsetCommitRequestTopicPartition()}}}
	join.Group, join.ProtocolType, join.Protocols = prefix+"-classic", "consumer", []kmsg.JoinGroupRequestProtocol{{Name: "range"}}
	join.SessionTimeoutMillis, join.RebalanceTimeoutMillis = 60_000, 60_000
	consumer, share := kmsg.NewPtrConsumerGroupHeartbeatRequest(), kmsg.NewPtrShareGroupHeartbeatRequest()
	consumer.Group, consumer.MemberID, consumer.SubscribedTopicNames = prefix+"-consumer", "m", []string{"orders"}
	consumer.RebalanceTimeoutMillis, consumer.Topics = 60_000, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	share.GroupID, share.MemberID, share.SubscribedTopicNames = prefix+"-share", "m", []string{"orders"}
	seek := &kmsg.AlterShareGroupOffsetsRequest{GroupID: prefix + "-seek", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
		{Topic: "orders", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{}}}}}
	return []kmsg.Request{commit, join, consumer, share, seek}
}
