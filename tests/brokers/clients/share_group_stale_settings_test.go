package clients_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

// staleRig puts the topic "jobs" and the share group's coordinator on the broker `late`, which is not the active
// controller and needs no other broker to commit.
type staleRig struct {
	fixture.ShareCluster
	active, late *brokertest.Broker
}

func withStaleRig(t *testing.T, faults string, test func(y staleRig)) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.NewTxnCluster(t, 2, 3, "offsets.topic.replication.factor", "1")
		f.Faults, f.AdminListeners = faults, true
		f.Start()
		y := staleRig{ShareCluster: fixture.ShareClusterOf(f)}
		quorum := &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{{Topic: kafka.MetadataTopic,
			Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)}}}
		active := brokertest.Request[*kmsg.DescribeQuorumResponse](t, y.Admin, quorum).Topics[0].Partitions[0].LeaderID
		y.active, y.late = y.Brokers[active-1], y.Brokers[active%3]
		y.CreateOn(y.Admin, "jobs", 1, "1", int32(y.late.ID))
		y.CoordinatorOfWork()
		y.Reassign(y.Kadm, kafka.OffsetsTopic, int32(y.late.ID))
		<-time.After(3 * time.Second)
		test(y)
	})
}

// setDelayed changes a setting of the share group, and returns before the change reaches the broker `late`.
func (y staleRig) setDelayed(key, value string) {
	y.T.Helper()
	y.alterDelayed(kmsg.ConfigResourceTypeGroupConfig, "work", key, value)
}

func (y staleRig) alterDelayed(kind kmsg.ConfigResourceType, name, key, value string) {
	y.T.Helper()
	y.World.Network.SetLink(y.active.Host, y.late.Host, vnet.Link{Latency: 400 * time.Millisecond})
	defer y.World.Network.SetLink(y.active.Host, y.late.Host, vnet.Link{}) // otherwise the broker would be fenced
	y.alterAtActive(kind, name, key, value)
}

func (y staleRig) alterAtActive(kind kmsg.ConfigResourceType, name, key, value string) {
	y.T.Helper()
	l := y.Dial(y.active)
	defer l.Close()
	q := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceName: name,
		ResourceType: kind,
		Configs:      []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}}}}}
	if r := brokertest.RoundTrip[*kmsg.IncrementalAlterConfigsResponse](l, q).Resources[0]; r.ErrorCode != 0 {
		y.T.Fatalf("set %s: %+v", key, r)
	}
}

// joinAtOnce joins a share consumer directly at the broker `late`, without asking another broker first.
func (y staleRig) joinAtOnce() *fixture.ShareConsumer {
	y.T.Helper()
	h := &fixture.ShareConsumer{ShareCluster: y.ShareCluster, Conn: y.Dial(y.late), ID: "a"}
	y.T.Cleanup(h.Close)
	q := &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: "work", MemberID: h.ID, SubscribedTopicNames: []string{"jobs"}}
	answer := brokertest.RoundTrip[*kmsg.ShareGroupHeartbeatResponse](h.Conn, q)
	if answer.ErrorCode != 0 {
		y.T.Fatal(kafka.ErrorCode(answer.ErrorCode))
	}
	h.Topic = answer.Assignment.TopicPartitions[0].TopicID
	return h
}

// setCutOff isolates the broker `late`, and then changes a setting of the share group.
func (y staleRig) setCutOff(key, value string) {
	y.T.Helper()
	y.World.Network.Partition([]string{y.late.Host}, y.OtherHosts(y.late), true)
	y.T.Cleanup(func() { y.World.Network.Partition([]string{y.late.Host}, y.OtherHosts(y.late), false) })
	y.alterAtActive(kmsg.ConfigResourceTypeGroupConfig, "work", key, value)
}

// joinAfterCommit returns a share consumer that has accepted the record of one committed transaction, and that
// transaction's producer.
func (y staleRig) joinAfterCommit() (*fixture.ShareConsumer, *fixture.TxnProducer) {
	y.SetGroup(config.ShareResetKey, "earliest")
	p := y.Producer("shop")
	p.Commit("a", "jobs")
	a := y.joinAtOnce()
	a.Gets(10, "0-0x1")
	a.Accepts(0, 0)
	return a, p
}

// staleCases lists scenarios with the records that a leader delivers under settings confirmed by the controller,
// and under stale settings.
var staleCases = map[string]struct {
	run              func(y staleRig) string
	confirmed, stale string
}{
	"the first fetch begins the queue": {confirmed: "0-4x1", stale: "", run: func(y staleRig) string {
		y.Fill(5)
		y.setDelayed(config.ShareResetKey, "earliest")
		return y.joinAtOnce().Fetch(10)
	}},
	"the coordinator begins the queue": {confirmed: "0-4x1", stale: "", run: func(y staleRig) string {
		y.Fill(5)
		y.setDelayed(config.ShareResetKey, "earliest")
		a := y.joinAtOnce()
		<-time.After(time.Second)
		return a.Fetch(10)
	}},
	"a running group turns to read_committed": {confirmed: "", stale: "2-2x1", run: func(y staleRig) string {
		a, p := y.joinAfterCommit()
		p.Open("b", "jobs")
		y.setCutOff(config.ShareIsolationKey, "read_committed")
		return a.Fetch(10)
	}},
	"the same with an aborted record": {confirmed: "", stale: "2-2x1", run: func(y staleRig) string {
		a, p := y.joinAfterCommit()
		p.Open("b", "jobs")
		p.MustEnd(kgo.TryAbort)
		y.setCutOff(config.ShareIsolationKey, "read_committed")
		return a.Fetch(10)
	}},
	"the delivery limit is raised": {confirmed: "0-0x3", stale: "", run: func(y staleRig) string {
		y.SetGroup(config.ShareResetKey, "earliest")
		y.SetGroup(config.ShareDeliveryLimitKey, "2")
		y.Fill(1)
		a := y.joinAtOnce()
		a.Gets(1, "0-0x1")
		a.Acks(sharepartition.Release, 0, 0, kafka.ErrNone)
		a.Gets(1, "0-0x2")
		y.setDelayed(config.ShareDeliveryLimitKey, "5")
		a.Acks(sharepartition.Release, 0, 0, kafka.ErrNone)
		return a.Fetch(1)
	}},
	"letters get their bodies": {confirmed: "0", stale: "", run: func(y staleRig) string {
		y.CreateDLQ(int32(y.late.ID))
		y.SetGroup(config.ShareResetKey, "earliest")
		y.SetGroup(config.DeadLetterTopicKey, "dlq.work")
		y.SetGroup(config.DeadLetterCopyKey, "false")
		y.Fill(1)
		a := y.joinAtOnce()
		a.Gets(1, "0-0x1")
		y.setDelayed(config.DeadLetterCopyKey, "true")
		a.Acks(sharepartition.Reject, 0, 0, kafka.ErrNone)
		return string(y.ReadAll("dlq.work", 0, 1)[0].Value)
	}},
	"a job is rejected": {confirmed: "a letter", stale: "given up", run: func(y staleRig) string {
		y.CreateDLQ(int32(y.late.ID))
		y.SetGroup(config.ShareResetKey, "earliest")
		y.Fill(1)
		a := y.joinAtOnce()
		a.Gets(1, "0-0x1")
		y.setDelayed(config.DeadLetterTopicKey, "dlq.work")
		a.Acks(sharepartition.Reject, 0, 0, kafka.ErrNone)
		f := y.Figures(0)
		return strings.Repeat("a letter", int(f.DeadLetters)) + strings.Repeat("given up", int(f.GivenUp))
	}},
}

func TestQueue_ALeaderPassesNoJobByStaleSettings(t *testing.T) {
	for name, c := range staleCases {
		t.Run(name, func(t *testing.T) {
			withStaleRig(t, "", func(y staleRig) {
				if got := c.run(y); got != c.confirmed {
					y.T.Errorf("got %q, want %q", got, c.confirmed)
				}
			})
		})
	}
}

// withoutControllers isolates all three brokers from each other, so that there is no active controller, until
// `heal` is called.
func (y staleRig) withoutControllers() (heal func()) {
	y.World.Network.Partition([]string{y.late.Host}, y.OtherHosts(y.late), true)
	y.World.Network.Partition([]string{y.active.Host}, y.OtherHosts(y.active), true)
	return func() {
		y.World.Network.Partition([]string{y.late.Host}, y.OtherHosts(y.late), false)
		y.World.Network.Partition([]string{y.active.Host}, y.OtherHosts(y.active), false)
	}
}

func TestQueue_LatestCountsFromBeforeTheWaitForAController(t *testing.T) {
	withStaleRig(t, "", func(y staleRig) {
		y.Fill(3)
		heal := y.withoutControllers()
		a := y.joinAtOnce()
		<-time.After(time.Second)
		y.Fill(2)
		<-time.After(20 * time.Second)
		heal()
		<-time.After(15 * time.Second)
		a.Gets(10, "3-4x1")
	})
}

func TestQueue_ARejectWaitsForAControllerAndSaysSo(t *testing.T) {
	withStaleRig(t, "", func(y staleRig) {
		y.SetGroup(config.ShareResetKey, "earliest")
		y.Fill(3)
		a := y.joinAtOnce()
		a.Gets(2, "0-1x1")
		heal := y.withoutControllers()
		a.Acks(sharepartition.Reject, 0, 0, kafka.ErrRequestTimedOut)
		a.Accepts(1, 1)
		<-time.After(10 * time.Second)
		if f := y.Figures(0); f.Archiving != 1 || wire.QueueProblem(f.Trouble) == wire.NoProblem || !strings.Contains(f.Why, "controller") {
			y.T.Errorf("without a controller the queue has %+v", f)
		}
		heal()
		<-time.After(12 * time.Second)
		y.WantFigures("start 2, waiting 1, accepted 1, given up 1")
	})
}

// Records arrive while the leader waits for a controller, and the leader is then killed. With
// share.auto.offset.reset=latest, those records must still be delivered.
func TestQueue_LatestOutlivesALeaderThatWaitedForAController(t *testing.T) {
	withStaleRig(t, "", func(y staleRig) {
		y.Fill(3)
		heal := y.withoutControllers()
		a := y.joinAtOnce()
		<-time.After(time.Second)
		y.Fill(2)
		y.late.Kill(1)
		heal()
		y.Must(y.late.Start(y.T.Context()))
		<-time.After(30 * time.Second)
		y.WantFigures("start 3, waiting 2")
		a.Connect()
		a.Gets(10, "3-4x1")
	})
}

func TestQueue_AResetNeedsItsLeader(t *testing.T) {
	withShareRig(t, 3, nil, func(y fixture.ShareCluster) {
		away := y.Brokers[y.CoordinatorOfWork().ID%3]
		y.SetTopic("jobs", "min.insync.replicas", "1")
		y.Reassign(y.Kadm, "jobs", int32(away.ID))
		polling.Within(time.Minute).Until(y.T, "it has one replica", func() bool { return len(y.Replicas(y.Kadm, "jobs")) == 1 })
		y.Fill(5)
		must := y.Must
		must(away.Stop())
		<-time.After(5 * time.Second)
		if code := y.ResetStart(20); code != kafka.ErrLeaderNotAvailable {
			y.T.Errorf("a reset that nobody can hold against the log: %v", code)
		}
		must(away.Start(y.T.Context()))
		<-time.After(5 * time.Second)
		y.Fill(5)
		y.JoinConsumer("a").Gets(10, "0-9x1")
	})
}
