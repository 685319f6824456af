package brokers_test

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
)

// staleRig puts the topic "jobs" and the share group's coordinator on the broker `late`, which is not the active
// controller and needs no other broker to commit.
type staleRig struct {
	shareRig
	active, late *box
}

func withStaleRig(t *testing.T, faults string, test func(y staleRig)) {
	bubble(t, func(t *testing.T) {
		f := newTxnFlock(t, 2, 3, "offsets.topic.replication.factor", "1")
		f.faults, f.doors = faults, true
		f.begin()
		y := staleRig{shareRig: shareRigOf(f)}
		quorum := &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{{Topic: kafka.MetadataTopic,
			Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)}}}
		active := request[*kmsg.DescribeQuorumResponse](t, y.admin, quorum).Topics[0].Partitions[0].LeaderID
		y.active, y.late = y.boxes[active-1], y.boxes[active%3]
		y.createOn(y.admin, "jobs", 1, "1", int32(y.late.id))
		y.coordinatorOfWork()
		y.move(y.adm, kafka.OffsetsTopic, int32(y.late.id))
		<-time.After(3 * time.Second)
		test(y)
	})
}

// setDelayed changes a setting of the share group, and returns before the change reaches the broker `late`.
func (y staleRig) setDelayed(key, value string) {
	y.t.Helper()
	y.alterDelayed(kmsg.ConfigResourceTypeGroupConfig, "work", key, value)
}

func (y staleRig) alterDelayed(kind kmsg.ConfigResourceType, name, key, value string) {
	y.t.Helper()
	y.world.Network.SetLink(y.active.host, y.late.host, vnet.Link{Latency: 400 * time.Millisecond})
	defer y.world.Network.SetLink(y.active.host, y.late.host, vnet.Link{}) // otherwise the broker would be fenced
	y.alterAtActive(kind, name, key, value)
}

func (y staleRig) alterAtActive(kind kmsg.ConfigResourceType, name, key, value string) {
	y.t.Helper()
	l := y.stranger(y.active)
	defer l.close()
	q := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceName: name,
		ResourceType: kind,
		Configs:      []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}}}}}
	if r := ask[*kmsg.IncrementalAlterConfigsResponse](l, q).Resources[0]; r.ErrorCode != 0 {
		y.t.Fatalf("set %s: %+v", key, r)
	}
}

// joinAtOnce joins a share consumer directly at the broker `late`, without asking another broker first.
func (y staleRig) joinAtOnce() *shareConsumer {
	y.t.Helper()
	h := &shareConsumer{shareRig: y.shareRig, line: y.stranger(y.late), id: "a"}
	y.t.Cleanup(h.close)
	q := &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: "work", MemberID: h.id, SubscribedTopicNames: []string{"jobs"}}
	answer := ask[*kmsg.ShareGroupHeartbeatResponse](h.line, q)
	if answer.ErrorCode != 0 {
		y.t.Fatal(kafka.ErrorCode(answer.ErrorCode))
	}
	h.topic = answer.Assignment.TopicPartitions[0].TopicID
	return h
}

// setCutOff isolates the broker `late`, and then changes a setting of the share group.
func (y staleRig) setCutOff(key, value string) {
	y.t.Helper()
	y.world.Network.Partition([]string{y.late.host}, y.others(y.late), true)
	y.t.Cleanup(func() { y.world.Network.Partition([]string{y.late.host}, y.others(y.late), false) })
	y.alterAtActive(kmsg.ConfigResourceTypeGroupConfig, "work", key, value)
}

// joinAfterCommit returns a share consumer that has accepted the record of one committed transaction, and that
// transaction's producer.
func (y staleRig) joinAfterCommit() (*shareConsumer, *txnProducer) {
	y.setGroup(config.ShareResetKey, "earliest")
	p := y.producer("shop")
	p.commit("a", "jobs")
	a := y.joinAtOnce()
	a.gets(10, "0-0x1")
	a.accepts(0, 0)
	return a, p
}

// staleCases lists scenarios with the records that a leader delivers under settings confirmed by the controller,
// and under stale settings.
var staleCases = map[string]struct {
	run              func(y staleRig) string
	confirmed, stale string
}{
	"the first fetch begins the queue": {confirmed: "0-4x1", stale: "", run: func(y staleRig) string {
		y.fill(5)
		y.setDelayed(config.ShareResetKey, "earliest")
		return y.joinAtOnce().fetch(10)
	}},
	"the coordinator begins the queue": {confirmed: "0-4x1", stale: "", run: func(y staleRig) string {
		y.fill(5)
		y.setDelayed(config.ShareResetKey, "earliest")
		a := y.joinAtOnce()
		<-time.After(time.Second)
		return a.fetch(10)
	}},
	"a running group turns to read_committed": {confirmed: "", stale: "2-2x1", run: func(y staleRig) string {
		a, p := y.joinAfterCommit()
		p.open("b", "jobs")
		y.setCutOff(config.ShareIsolationKey, "read_committed")
		return a.fetch(10)
	}},
	"the same with an aborted record": {confirmed: "", stale: "2-2x1", run: func(y staleRig) string {
		a, p := y.joinAfterCommit()
		p.open("b", "jobs")
		p.mustEnd(kgo.TryAbort)
		y.setCutOff(config.ShareIsolationKey, "read_committed")
		return a.fetch(10)
	}},
	"the delivery limit is raised": {confirmed: "0-0x3", stale: "", run: func(y staleRig) string {
		y.setGroup(config.ShareResetKey, "earliest")
		y.setGroup(config.ShareDeliveryLimitKey, "2")
		y.fill(1)
		a := y.joinAtOnce()
		a.gets(1, "0-0x1")
		a.acks(sharepartition.Release, 0, 0, kafka.ErrNone)
		a.gets(1, "0-0x2")
		y.setDelayed(config.ShareDeliveryLimitKey, "5")
		a.acks(sharepartition.Release, 0, 0, kafka.ErrNone)
		return a.fetch(1)
	}},
	"letters get their bodies": {confirmed: "0", stale: "", run: func(y staleRig) string {
		y.createDLQ(int32(y.late.id))
		y.setGroup(config.ShareResetKey, "earliest")
		y.setGroup(config.DeadLetterTopicKey, "dlq.work")
		y.setGroup(config.DeadLetterCopyKey, "false")
		y.fill(1)
		a := y.joinAtOnce()
		a.gets(1, "0-0x1")
		y.setDelayed(config.DeadLetterCopyKey, "true")
		a.acks(sharepartition.Reject, 0, 0, kafka.ErrNone)
		return string(y.readAll("dlq.work", 0, 1)[0].Value)
	}},
	"a job is rejected": {confirmed: "a letter", stale: "given up", run: func(y staleRig) string {
		y.createDLQ(int32(y.late.id))
		y.setGroup(config.ShareResetKey, "earliest")
		y.fill(1)
		a := y.joinAtOnce()
		a.gets(1, "0-0x1")
		y.setDelayed(config.DeadLetterTopicKey, "dlq.work")
		a.acks(sharepartition.Reject, 0, 0, kafka.ErrNone)
		f := y.figures(0)
		return strings.Repeat("a letter", int(f.DeadLetters)) + strings.Repeat("given up", int(f.GivenUp))
	}},
}

func TestQueue_ALeaderPassesNoJobByStaleSettings(t *testing.T) {
	for name, c := range staleCases {
		t.Run(name, func(t *testing.T) {
			withStaleRig(t, "", func(y staleRig) {
				if got := c.run(y); got != c.confirmed {
					y.t.Errorf("got %q, want %q", got, c.confirmed)
				}
			})
		})
	}
}

// withoutControllers isolates all three brokers from each other, so that there is no active controller, until
// `heal` is called.
func (y staleRig) withoutControllers() (heal func()) {
	y.world.Network.Partition([]string{y.late.host}, y.others(y.late), true)
	y.world.Network.Partition([]string{y.active.host}, y.others(y.active), true)
	return func() {
		y.world.Network.Partition([]string{y.late.host}, y.others(y.late), false)
		y.world.Network.Partition([]string{y.active.host}, y.others(y.active), false)
	}
}

func TestQueue_LatestCountsFromBeforeTheWaitForAController(t *testing.T) {
	withStaleRig(t, "", func(y staleRig) {
		y.fill(3)
		heal := y.withoutControllers()
		a := y.joinAtOnce()
		<-time.After(time.Second)
		y.fill(2)
		<-time.After(20 * time.Second)
		heal()
		<-time.After(15 * time.Second)
		a.gets(10, "3-4x1")
	})
}

func TestQueue_ARejectWaitsForAControllerAndSaysSo(t *testing.T) {
	withStaleRig(t, "", func(y staleRig) {
		y.setGroup(config.ShareResetKey, "earliest")
		y.fill(3)
		a := y.joinAtOnce()
		a.gets(2, "0-1x1")
		heal := y.withoutControllers()
		a.acks(sharepartition.Reject, 0, 0, kafka.ErrRequestTimedOut)
		a.accepts(1, 1)
		<-time.After(10 * time.Second)
		if f := y.figures(0); f.Archiving != 1 || wire.QueueProblem(f.Trouble) == wire.NoProblem || !strings.Contains(f.Why, "controller") {
			y.t.Errorf("without a controller the queue has %+v", f)
		}
		heal()
		<-time.After(12 * time.Second)
		y.wantFigures("start 2, waiting 1, accepted 1, given up 1")
	})
}

// Records arrive while the leader waits for a controller, and the leader is then killed. With
// share.auto.offset.reset=latest, those records must still be delivered.
func TestQueue_LatestOutlivesALeaderThatWaitedForAController(t *testing.T) {
	withStaleRig(t, "", func(y staleRig) {
		y.fill(3)
		heal := y.withoutControllers()
		a := y.joinAtOnce()
		<-time.After(time.Second)
		y.fill(2)
		y.late.kill(1)
		heal()
		gapRig{flock: y.flock}.must(y.late.start(y.t.Context()))
		<-time.After(30 * time.Second)
		y.wantFigures("start 3, waiting 2")
		a.connect()
		a.gets(10, "3-4x1")
	})
}

func TestQueue_AResetNeedsItsLeader(t *testing.T) {
	withShareRig(t, 3, nil, func(y shareRig) {
		away := y.boxes[y.coordinatorOfWork().id%3]
		y.setTopic("jobs", "min.insync.replicas", "1")
		y.move(y.adm, "jobs", int32(away.id))
		y.within(time.Minute, "it has one replica", func() bool { return len(y.replicas(y.adm, "jobs")) == 1 })
		y.fill(5)
		must := gapRig{flock: y.flock}.must
		must(away.stop())
		<-time.After(5 * time.Second)
		if code := y.seek(20); code != kafka.ErrLeaderNotAvailable {
			y.t.Errorf("a reset that nobody can hold against the log: %v", code)
		}
		must(away.start(y.t.Context()))
		<-time.After(5 * time.Second)
		y.fill(5)
		y.joinConsumer("a").gets(10, "0-9x1")
	})
}
