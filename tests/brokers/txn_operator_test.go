package brokers_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/txnmarker"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/tests/harness/sizetest"
)

// kafkaToolEpoch is a coordinator epoch that kafka-transactions.sh may send.
const kafkaToolEpoch = 0

// operatorEnds sends the request that `holdfast txn resolve` sends to a partition's leader, and returns the error
// text, or "" on success.
func (f *txnFlock) operatorEnds(at *box, d kadm.DescribedTransaction, topic string, commit bool) string {
	f.t.Helper()
	return f.sendMarker(at, d, topic, commit, -1)
}

func (f *txnFlock) sendMarker(at *box, d kadm.DescribedTransaction, topic string, commit bool, coordinatorEpoch int32) string {
	f.t.Helper()
	l := f.stranger(at)
	defer l.close()
	q := &kmsg.WriteTxnMarkersRequest{Version: 2, Markers: []kmsg.WriteTxnMarkersRequestMarker{{ProducerID: d.ProducerID,
		ProducerEpoch: d.ProducerEpoch, Committed: commit, CoordinatorEpoch: coordinatorEpoch,
		Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: topic, Partitions: []int32{0}}}}}}
	l.send(q)
	answer := hear[*kmsg.WriteTxnMarkersResponse](l, q, time.Minute)
	code := kafka.ErrorCode(answer.Markers[0].Topics[0].Partitions[0].ErrorCode)
	if code == kafka.ErrNone {
		return ""
	}
	refusal := code.Error()
	answer.UnknownTags.Each(func(_ uint32, message []byte) { refusal += ": " + string(message) })
	return refusal
}

func (f *txnFlock) wantRefusal(refusal, with string) {
	f.t.Helper()
	if (refusal == "") != (with == "") || !strings.Contains(refusal, with) {
		f.t.Fatalf("the operator is told %q, want %q", refusal, with)
	}
}

// An operator's abort that names one partition must abort the whole transaction, and fence its producer.
func TestTransactions_AnOperatorAborts(t *testing.T) {
	inVersion(t, 1, func(t *testing.T, version int) {
		f := startTxnFlock(t, version)
		p := f.producer("shop")
		p.commit("1", "a", "b")
		p.open("2", "a", "b")
		d, leader := f.describe("shop"), f.boxes[0]
		f.wantRefusal(f.operatorEnds(leader, d, "a", true), "only its producer can commit it")
		stranger := kadm.DescribedTransaction{ProducerID: d.ProducerID + 1}
		f.wantRefusal(f.operatorEnds(leader, stranger, "a", false), "has no open transaction")
		f.wantRefusal(f.sendMarker(leader, d, "a", false, kafkaToolEpoch), "")
		f.wantCommitted([]string{"1"}, "a", "b")
		if err := p.end(kgo.TryCommit); !isFenced(err) {
			t.Errorf("its producer commits: %v", err)
		}
	})
}

// Storing the abort takes longer than the timeout of an inter-broker request. The operator must not have to repeat
// the command.
func TestTransactions_AnOperatorAbortsOnSlowDisks(t *testing.T) {
	inVersion(t, 1, func(t *testing.T, version int) {
		f := startTxnFlock(t, version)
		p := f.producer("shop")
		p.commit("1", "a", "b")
		p.open("2", "a", "b")
		d := f.describe("shop")
		for _, b := range f.boxes {
			b.ground.Disk.SetLatency(clock.Real{}, func(op vfs.Op, name string, _ int) time.Duration {
				if op == vfs.OpWrite && strings.Contains(name, "journal") {
					return 300 * time.Millisecond
				}
				return 0
			})
		}
		f.wantRefusal(f.operatorEnds(f.boxes[0], d, "a", false), "")
		f.wantCommitted([]string{"1"}, "a", "b")
	})
}

// lossTimeout is the timeout of transactions whose coordinator state is lost. wantOpen waits longer than this.
const lossTimeout = 10 * time.Second

// loss is a scenario in which a partition on brokers 3 to 5 loses its newest records.
type loss struct {
	f     *txnFlock
	topic string
}

// startLosing starts five brokers, of which the first three are controllers. `topic`, which is "a" or
// __transaction_state, is on the last three brokers, and the other topics are on the first two.
func startLosing(t *testing.T, version int, topic string) (*txnFlock, *txnProducer, loss) {
	f := newTxnFlock(t, version, 5)
	f.doors = true
	f.begin()
	timeout := 2 * time.Minute
	if topic == kafka.TransactionsTopic {
		timeout = lossTimeout
	}
	p := f.producer("shop", kgo.TransactionTimeout(timeout))
	if _, _, err := p.ProducerID(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"a", "b", kafka.TransactionsTopic} {
		on := []int32{1, 2}
		if name == topic {
			on = []int32{4, 5, 3}
		}
		if name == kafka.TransactionsTopic {
			f.moveCoordinator(on...)
		} else {
			f.createOn(f.admin, name, 1, "2", on...)
		}
	}
	p.commit("1", "a", "b")
	f.wantCommitted([]string{"1"}, "a", "b")
	return f, p, loss{f, topic}
}

// begins kills broker 3, whose replica falls behind and will later be the only one left.
func (l loss) begins() {
	l.f.boxes[2].kill(1)
	l.f.awaitISR(l.f.admin, l.topic, 0, 2)
}

// happens kills the two up-to-date replicas, and forces the election of the stale replica, as `holdfast topic
// recover` does. One of the killed brokers then restarts.
func (l loss) happens() {
	f := l.f
	f.t.Helper()
	f.boxes[3].kill(2)
	f.boxes[4].kill(3)
	f.world.Network.Partition([]string{f.boxes[1].host}, []string{f.boxes[3].host, f.boxes[4].host}, false)
	if err := f.boxes[2].start(context.Background()); err != nil {
		f.t.Fatal(err)
	}
	q := &kmsg.ElectLeadersRequest{ElectionType: wire.ElectionForced, TimeoutMillis: 10_000,
		Topics: []kmsg.ElectLeadersRequestTopic{{Topic: l.topic, Partitions: []int32{0}}}}
	q.UnknownTags.Set(wire.ForcedElectionTag, wire.ForcedElection{Broker: 3, Reason: "two disks are lost"}.Append(nil))
	f.within(time.Minute, "the recovery is forced", func() bool {
		answer := request[*kmsg.ElectLeadersResponse](f.t, f.admin, q)
		return answer.ErrorCode == 0 && answer.Topics[0].Partitions[0].ErrorCode == 0
	})
	if err := f.boxes[3].start(context.Background()); err != nil {
		f.t.Fatal(err)
	}
	f.awaitISR(f.admin, l.topic, 0, 2)
}

// wantOpen checks that the transaction that is open in `topic` stays open for longer than its timeout.
func (f *txnFlock) wantOpen(topic string) {
	f.t.Helper()
	<-time.After(sizetest.Pick(2*lossTimeout, 100*time.Second))
	if stable, high := f.ends(topic); stable >= high {
		f.t.Fatalf("somebody has guessed: %s is stable up to %d of %d", topic, stable, high)
	}
}

// Topic "a" has its commit marker and topic "b" has none when the coordinator's log loses the commit decision. The
// timeout must not abort the transaction in "b": an operator must decide.
func TestTransactions_TheCoordinatorLosesADecision(t *testing.T) {
	inVersion(t, 1, func(t *testing.T, version int) {
		f, p, lose := startLosing(t, version, kafka.TransactionsTopic)
		p.open("2", "a", "b")
		d := f.describe("shop")
		lose.begins()
		f.move(kadm.NewClient(f.admin), "b", 2, 1)
		f.leadBy(f.boxes[1], "b")
		f.world.Network.Partition([]string{f.boxes[1].host}, []string{f.boxes[3].host, f.boxes[4].host}, true)
		p.mustEnd(kgo.TryCommit)
		f.wantCommitted([]string{"1", "2"}, "a")
		lose.happens()
		f.wantOpen("b")
		for _, epoch := range []int32{kafkaToolEpoch, -1} {
			f.wantRefusal(f.sendMarker(f.boxes[1], d, "b", false, epoch), "is in doubt, and may be committed")
		}
		f.wantRefusal(f.sendMarker(f.boxes[0], d, "b", true, txnmarker.CoordinatorOnly), "")
		f.wantCommitted([]string{"1", "2"}, "a", "b")
		next := f.producer("shop")
		next.commit("3", "a", "b")
		if now := f.describe("shop"); now.ProducerID == d.ProducerID {
			t.Errorf("the producer id %d is used again, though its epochs went back", d.ProducerID)
		}
	})
}

// After a data loss, the coordinator has transaction 2 open, which was committed, while the partitions have
// transaction 3 open with the same epoch. Committing 2 must not commit 3, even on the broker that leads the
// partition.
func TestTransactions_TheCoordinatorGoesBackToAnEarlierOne(t *testing.T) {
	inVersion(t, 1, func(t *testing.T, version int) {
		f, p, lose := startLosing(t, version, kafka.TransactionsTopic)
		p.open("2", "a", "b")
		d := f.describe("shop")
		lose.begins()
		p.mustEnd(kgo.TryCommit)
		p.open("3", "a", "b")
		lose.happens()
		<-time.After(3 * time.Second) // until the coordinator has loaded
		f.wantRefusal(f.sendMarker(f.leader(f.admin, "a", 0), d, "a", true, txnmarker.CoordinatorOnly), "")
		f.wantOpen("a")
		for _, topic := range []string{"a", "b"} {
			f.wantRefusal(f.operatorEnds(f.leader(f.admin, topic, 0), d, topic, false), "")
		}
		f.wantCommitted([]string{"1", "2"}, "a", "b")
	})
}

// The coordinator loses all state of an open transaction, so nothing would ever end it. After the recovery, the
// partition leaders must report it as in doubt at once, and an operator ends it in each partition.
func TestTransactions_TheCoordinatorLosesAWholeTransaction(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f, p, lose := startLosing(t, 2, kafka.TransactionsTopic)
		lose.begins()
		p.open("2", "a", "b")
		d := f.describe("shop")
		lose.happens()
		leader := f.leader(f.admin, "a", 0)
		f.within(5*time.Second, "health names the transaction", func() bool {
			return slices.ContainsFunc(f.trouble(), func(line string) bool { return strings.Contains(line, "no coordinator knows it") })
		})
		f.wantRefusal(f.sendMarker(leader, d, "a", false, kafkaToolEpoch), "is in doubt, and may be committed")
		f.wantRefusal(f.operatorEnds(leader, d, "a", false), "")
		f.wantRefusal(f.operatorEnds(f.leader(f.admin, "b", 0), d, "b", false), "")
		f.producer("shop").commit("3", "a", "b")
		f.wantCommitted([]string{"1", "3"}, "a", "b")
	})
}

// leadBy elects broker b, which must be the preferred leader, as the leader of the topic's partition 0.
func (f *txnFlock) leadBy(b *box, topic string) {
	f.t.Helper()
	only := kadm.TopicsSet{topic: {0: {}}}
	if _, err := kadm.NewClient(f.admin).ElectLeaders(f.t.Context(), kadm.ElectPreferredReplica, only); err != nil {
		f.t.Fatal(err)
	}
	f.within(5*time.Second, "the leader of "+topic+" moves", func() bool { return f.leader(f.admin, topic, 0) == b })
}

// A partition loses a commit marker. In transaction version 2 the producer epoch proves the outcome, and the leader
// writes the marker again. In version 1 it could be any transaction of that epoch, so an operator must decide.
func TestTransactions_APartitionLosesAMarker(t *testing.T) {
	inBothVersions(t, func(t *testing.T, version int) {
		f, p, lose := startLosing(t, version, "a")
		p.open("2", "a", "b")
		d := f.describe("shop")
		lose.begins()
		p.mustEnd(kgo.TryCommit)
		f.wantCommitted([]string{"1", "2"}, "a", "b")
		lose.happens()
		if version == 1 {
			f.wantOpen("a")
			f.wantRefusal(f.operatorEnds(f.boxes[0], d, "a", true), "does not lead a-0")
			f.wantRefusal(f.operatorEnds(f.leader(f.admin, "a", 0), d, "a", true), "")
		}
		f.wantCommitted([]string{"1", "2"}, "a")
		p.commit("3", "a", "b")
		f.wantCommitted([]string{"1", "2", "3"}, "a", "b")
	})
}

// A partition loses all batches of an open transaction. The transaction must not commit without them.
func TestTransactions_APartitionLosesTheBatches(t *testing.T) {
	inVersion(t, 2, func(t *testing.T, version int) {
		f, p, lose := startLosing(t, version, "a")
		lose.begins()
		p.open("2", "a", "b")
		lose.happens()
		if err := p.end(kgo.TryCommit); !errors.Is(err, kerr.TransactionAbortable) && !errors.Is(err, kerr.InvalidTxnState) {
			t.Errorf("the commit: %v", err)
		}
		f.producer("shop").commit("3", "a", "b")
		f.wantCommitted([]string{"1", "3"}, "a", "b")
	})
}

// After the cluster is recovered from a stale broker, the transactions that are open on that broker must be in
// doubt.
func TestTransactions_AfterTheClusterIsRecovered(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := startTxnFlock(t, 2)
		p := f.producer("shop", kgo.TransactionTimeout(lossTimeout))
		p.commit("1", "a", "b")
		p.open("2", "a", "b")
		d := f.describe("shop")
		left := f.recoverFromFirst(3, true)
		f.wantOpen("a")
		f.wantRefusal(f.sendMarker(left, d, "a", false, kafkaToolEpoch), "is in doubt, and may be committed")
		f.wantRefusal(f.sendMarker(left, d, "a", false, txnmarker.CoordinatorOnly), "")
		f.producer("shop").commit("3", "a", "b")
		f.wantCommitted([]string{"1", "3"}, "a", "b")
	})
}

// Below the feature level for transactions, clients must be told to upgrade the cluster, and no internal topic may
// be created. At that level, they must see transaction version 2.
func TestTransactions_ComeWithTheUpgrade(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newTxnFlock(t, 2, 3)
		old := f.boxes[2]
		old.level = meta.LevelTransactions - 1
		f.begin()
		f.createOn(f.admin, "a", 1, "2", 1, 2, 3)
		features := func() (levels map[string]int16, epoch int64) {
			q := &kmsg.ApiVersionsRequest{ClientSoftwareName: "t", ClientSoftwareVersion: "1"}
			r := request[*kmsg.ApiVersionsResponse](t, f.admin, q)
			levels = map[string]int16{}
			for _, x := range r.FinalizedFeatures {
				levels[x.Name] = x.MaxVersionLevel
			}
			return levels, r.FinalizedFeaturesEpoch
		}
		before, epochBefore := features()
		find := &kmsg.FindCoordinatorRequest{CoordinatorType: 1, CoordinatorKeys: []string{"shop"}}
		found := request[*kmsg.FindCoordinatorResponse](t, f.admin, find).Coordinators[0]
		if found.ErrorMessage == nil || !strings.Contains(*found.ErrorMessage, "holdfast cluster upgrade") {
			t.Errorf("below the level: %+v", found)
		}
		raise := &kmsg.UpdateFeaturesRequest{FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{
			{Feature: "transaction.version", MaxVersionLevel: 2, UpgradeType: 1}}}
		why := request[*kmsg.UpdateFeaturesResponse](t, f.admin, raise).ErrorMessage
		if why == nil || !strings.Contains(*why, "cluster upgrade") {
			t.Error("transaction.version is raised by itself, or nobody is told how")
		}
		if m, err := metadata(f.admin); err != nil || m.Topics.Has(kafka.TransactionsTopic) {
			t.Errorf("topics below the level: %v, %v", m.Topics.Names(), err)
		}
		if err := old.stop(); err != nil {
			t.Fatal(err)
		}
		old.level = 0
		f.startAll()
		if refusal := f.finalize(f.admin); refusal != "" {
			t.Fatal(refusal)
		}
		after, epoch := features()
		if len(before) != 2 || after["transaction.version"] != 2 || after["group.version"] != 1 || epoch <= epochBefore {
			t.Errorf("features %v at %d, then %v at %d", before, epochBefore, after, epoch)
		}
		f.producer("shop").commit("1", "a")
		f.wantCommitted([]string{"1"}, "a")
	})
}
