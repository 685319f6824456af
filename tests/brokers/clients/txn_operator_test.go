package clients_test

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

	"holdfast/internal/coordinator/txnmarker"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
	"holdfast/tests/harness/sizetest"
)

// kafkaToolEpoch is a coordinator epoch that kafka-transactions.sh may send.
const kafkaToolEpoch = 0

// operatorEnds sends the request that `holdfast txn resolve` sends to a partition's leader, and returns the error
// text, or "" on success.
func operatorEnds(f *fixture.TxnCluster, at *brokertest.Broker, d kadm.DescribedTransaction, topic string, commit bool) string {
	f.T.Helper()
	return sendMarker(f, at, d, topic, commit, -1)
}

func sendMarker(f *fixture.TxnCluster, at *brokertest.Broker, d kadm.DescribedTransaction, topic string, commit bool,
	coordinatorEpoch int32) string {
	f.T.Helper()
	l := f.Dial(at)
	defer l.Close()
	q := &kmsg.WriteTxnMarkersRequest{Version: 2, Markers: []kmsg.WriteTxnMarkersRequestMarker{{ProducerID: d.ProducerID,
		ProducerEpoch: d.ProducerEpoch, Committed: commit, CoordinatorEpoch: coordinatorEpoch,
		Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: topic, Partitions: []int32{0}}}}}}
	l.Send(q)
	answer := brokertest.MustReceive[*kmsg.WriteTxnMarkersResponse](l, q, time.Minute)
	code := kafka.ErrorCode(answer.Markers[0].Topics[0].Partitions[0].ErrorCode)
	if code == kafka.ErrNone {
		return ""
	}
	refusal := code.Error()
	answer.UnknownTags.Each(func(_ uint32, message []byte) { refusal += ": " + string(message) })
	return refusal
}

func wantRefusal(f *fixture.TxnCluster, refusal, with string) {
	f.T.Helper()
	if (refusal == "") != (with == "") || !strings.Contains(refusal, with) {
		f.T.Fatalf("the operator is told %q, want %q", refusal, with)
	}
}

// An operator's abort that names one partition must abort the whole transaction, and fence its producer.
func TestTransactions_AnOperatorAborts(t *testing.T) {
	fixture.InVersion(t, 1, func(t *testing.T, version int) {
		f := fixture.StartTxnCluster(t, version)
		p := f.Producer("shop")
		p.Commit("1", "a", "b")
		p.Open("2", "a", "b")
		d, leader := f.Describe("shop"), f.Brokers[0]
		wantRefusal(f, operatorEnds(f, leader, d, "a", true), "only its producer can commit it")
		stranger := kadm.DescribedTransaction{ProducerID: d.ProducerID + 1}
		wantRefusal(f, operatorEnds(f, leader, stranger, "a", false), "has no open transaction")
		wantRefusal(f, sendMarker(f, leader, d, "a", false, kafkaToolEpoch), "")
		f.WantCommitted([]string{"1"}, "a", "b")
		if err := p.End(kgo.TryCommit); !isFenced(err) {
			t.Errorf("its producer commits: %v", err)
		}
	})
}

// Storing the abort takes longer than the timeout of an inter-broker request. The operator must not have to repeat
// the command.
func TestTransactions_AnOperatorAbortsOnSlowDisks(t *testing.T) {
	fixture.InVersion(t, 1, func(t *testing.T, version int) {
		f := fixture.StartTxnCluster(t, version)
		p := f.Producer("shop")
		p.Commit("1", "a", "b")
		p.Open("2", "a", "b")
		d := f.Describe("shop")
		for _, b := range f.Brokers {
			b.Env.Disk.SetLatency(clock.Real{}, func(op vfs.Op, name string, _ int) time.Duration {
				if op == vfs.OpWrite && strings.Contains(name, "journal") {
					return 300 * time.Millisecond
				}
				return 0
			})
		}
		wantRefusal(f, operatorEnds(f, f.Brokers[0], d, "a", false), "")
		f.WantCommitted([]string{"1"}, "a", "b")
	})
}

// lossTimeout is the timeout of transactions whose coordinator state is lost. wantOpen waits longer than this.
const lossTimeout = 10 * time.Second

// loss is a scenario in which a partition on brokers 3 to 5 loses its newest records.
type loss struct {
	f     *fixture.TxnCluster
	topic string
}

// startLosing starts five brokers, of which the first three are controllers. `topic`, which is "a" or
// __transaction_state, is on the last three brokers, and the other topics are on the first two.
func startLosing(t *testing.T, version int, topic string) (*fixture.TxnCluster, *fixture.TxnProducer, loss) {
	f := fixture.NewTxnCluster(t, version, 5)
	f.AdminListeners = true
	f.Start()
	timeout := 2 * time.Minute
	if topic == kafka.TransactionsTopic {
		timeout = lossTimeout
	}
	p := f.Producer("shop", kgo.TransactionTimeout(timeout))
	if _, _, err := p.ProducerID(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"a", "b", kafka.TransactionsTopic} {
		on := []int32{1, 2}
		if name == topic {
			on = []int32{4, 5, 3}
		}
		if name == kafka.TransactionsTopic {
			moveCoordinator(f, on...)
		} else {
			f.CreateOn(f.Admin, name, 1, "2", on...)
		}
	}
	p.Commit("1", "a", "b")
	f.WantCommitted([]string{"1"}, "a", "b")
	return f, p, loss{f, topic}
}

// begins kills broker 3, whose replica falls behind and will later be the only one left.
func (l loss) begins() {
	l.f.Brokers[2].Kill(1)
	l.f.AwaitISR(l.f.Admin, l.topic, 0, 2)
}

// happens kills the two up-to-date replicas, and forces the election of the stale replica, as `holdfast topic
// recover` does. One of the killed brokers then restarts.
func (l loss) happens() {
	f := l.f
	f.T.Helper()
	f.Brokers[3].Kill(2)
	f.Brokers[4].Kill(3)
	f.World.Network.Partition([]string{f.Brokers[1].Host}, []string{f.Brokers[3].Host, f.Brokers[4].Host}, false)
	if err := f.Brokers[2].Start(context.Background()); err != nil {
		f.T.Fatal(err)
	}
	q := &kmsg.ElectLeadersRequest{ElectionType: wire.ElectionForced, TimeoutMillis: 10_000,
		Topics: []kmsg.ElectLeadersRequestTopic{{Topic: l.topic, Partitions: []int32{0}}}}
	q.UnknownTags.Set(wire.ForcedElectionTag, wire.ForcedElection{Broker: 3, Reason: "two disks are lost"}.Append(nil))
	polling.Within(time.Minute).Until(f.T, "the recovery is forced", func() bool {
		answer := brokertest.Request[*kmsg.ElectLeadersResponse](f.T, f.Admin, q)
		return answer.ErrorCode == 0 && answer.Topics[0].Partitions[0].ErrorCode == 0
	})
	if err := f.Brokers[3].Start(context.Background()); err != nil {
		f.T.Fatal(err)
	}
	f.AwaitISR(f.Admin, l.topic, 0, 2)
}

// wantOpen checks that the transaction that is open in `topic` stays open for longer than its timeout.
func wantOpen(f *fixture.TxnCluster, topic string) {
	f.T.Helper()
	<-time.After(sizetest.Pick(2*lossTimeout, 100*time.Second))
	if stable, high := f.Ends(topic); stable >= high {
		f.T.Fatalf("somebody has guessed: %s is stable up to %d of %d", topic, stable, high)
	}
}

// Topic "a" has its commit marker and topic "b" has none when the coordinator's log loses the commit decision. The
// timeout must not abort the transaction in "b": an operator must decide.
func TestTransactions_TheCoordinatorLosesADecision(t *testing.T) {
	fixture.InVersion(t, 1, func(t *testing.T, version int) {
		f, p, lose := startLosing(t, version, kafka.TransactionsTopic)
		p.Open("2", "a", "b")
		d := f.Describe("shop")
		lose.begins()
		f.Reassign(kadm.NewClient(f.Admin), "b", 2, 1)
		leadBy(f, f.Brokers[1], "b")
		f.World.Network.Partition([]string{f.Brokers[1].Host}, []string{f.Brokers[3].Host, f.Brokers[4].Host}, true)
		p.MustEnd(kgo.TryCommit)
		f.WantCommitted([]string{"1", "2"}, "a")
		lose.happens()
		wantOpen(f, "b")
		for _, epoch := range []int32{kafkaToolEpoch, -1} {
			wantRefusal(f, sendMarker(f, f.Brokers[1], d, "b", false, epoch), "is in doubt, and may be committed")
		}
		wantRefusal(f, sendMarker(f, f.Brokers[0], d, "b", true, txnmarker.CoordinatorOnly), "")
		f.WantCommitted([]string{"1", "2"}, "a", "b")
		next := f.Producer("shop")
		next.Commit("3", "a", "b")
		if now := f.Describe("shop"); now.ProducerID == d.ProducerID {
			t.Errorf("the producer id %d is used again, though its epochs went back", d.ProducerID)
		}
	})
}

// After a data loss, the coordinator has transaction 2 open, which was committed, while the partitions have
// transaction 3 open with the same epoch. Committing 2 must not commit 3, even on the broker that leads the
// partition.
func TestTransactions_TheCoordinatorGoesBackToAnEarlierOne(t *testing.T) {
	fixture.InVersion(t, 1, func(t *testing.T, version int) {
		f, p, lose := startLosing(t, version, kafka.TransactionsTopic)
		p.Open("2", "a", "b")
		d := f.Describe("shop")
		lose.begins()
		p.MustEnd(kgo.TryCommit)
		p.Open("3", "a", "b")
		lose.happens()
		<-time.After(3 * time.Second) // until the coordinator has loaded
		wantRefusal(f, sendMarker(f, f.Leader(f.Admin, "a", 0), d, "a", true, txnmarker.CoordinatorOnly), "")
		wantOpen(f, "a")
		for _, topic := range []string{"a", "b"} {
			wantRefusal(f, operatorEnds(f, f.Leader(f.Admin, topic, 0), d, topic, false), "")
		}
		f.WantCommitted([]string{"1", "2"}, "a", "b")
	})
}

// The coordinator loses all state of an open transaction, so nothing would ever end it. After the recovery, the
// partition leaders must report it as in doubt at once, and an operator ends it in each partition.
func TestTransactions_TheCoordinatorLosesAWholeTransaction(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f, p, lose := startLosing(t, 2, kafka.TransactionsTopic)
		lose.begins()
		p.Open("2", "a", "b")
		d := f.Describe("shop")
		lose.happens()
		leader := f.Leader(f.Admin, "a", 0)
		polling.Within(5*time.Second).Until(f.T, "health names the transaction", func() bool {
			return slices.ContainsFunc(f.FailedChecks(), func(line string) bool {
				return strings.Contains(line, "no coordinator knows it")
			})
		})
		wantRefusal(f, sendMarker(f, leader, d, "a", false, kafkaToolEpoch), "is in doubt, and may be committed")
		wantRefusal(f, operatorEnds(f, leader, d, "a", false), "")
		wantRefusal(f, operatorEnds(f, f.Leader(f.Admin, "b", 0), d, "b", false), "")
		f.Producer("shop").Commit("3", "a", "b")
		f.WantCommitted([]string{"1", "3"}, "a", "b")
	})
}

// leadBy elects broker b, which must be the preferred leader, as the leader of the topic's partition 0.
func leadBy(f *fixture.TxnCluster, b *brokertest.Broker, topic string) {
	f.T.Helper()
	only := kadm.TopicsSet{topic: {0: {}}}
	if _, err := kadm.NewClient(f.Admin).ElectLeaders(f.T.Context(), kadm.ElectPreferredReplica, only); err != nil {
		f.T.Fatal(err)
	}
	polling.Within(5*time.Second).Until(f.T, "the leader of "+topic+" moves", func() bool { return f.Leader(f.Admin, topic, 0) == b })
}

// A partition loses a commit marker. In transaction version 2 the producer epoch proves the outcome, and the leader
// writes the marker again. In version 1 it could be any transaction of that epoch, so an operator must decide.
func TestTransactions_APartitionLosesAMarker(t *testing.T) {
	fixture.InBothVersions(t, func(t *testing.T, version int) {
		f, p, lose := startLosing(t, version, "a")
		p.Open("2", "a", "b")
		d := f.Describe("shop")
		lose.begins()
		p.MustEnd(kgo.TryCommit)
		f.WantCommitted([]string{"1", "2"}, "a", "b")
		lose.happens()
		if version == 1 {
			wantOpen(f, "a")
			wantRefusal(f, operatorEnds(f, f.Brokers[0], d, "a", true), "does not lead a-0")
			wantRefusal(f, operatorEnds(f, f.Leader(f.Admin, "a", 0), d, "a", true), "")
		}
		f.WantCommitted([]string{"1", "2"}, "a")
		p.Commit("3", "a", "b")
		f.WantCommitted([]string{"1", "2", "3"}, "a", "b")
	})
}

// A partition loses all batches of an open transaction. The transaction must not commit without them.
func TestTransactions_APartitionLosesTheBatches(t *testing.T) {
	fixture.InVersion(t, 2, func(t *testing.T, version int) {
		f, p, lose := startLosing(t, version, "a")
		lose.begins()
		p.Open("2", "a", "b")
		lose.happens()
		if err := p.End(kgo.TryCommit); !errors.Is(err, kerr.TransactionAbortable) && !errors.Is(err, kerr.InvalidTxnState) {
			t.Errorf("the commit: %v", err)
		}
		f.Producer("shop").Commit("3", "a", "b")
		f.WantCommitted([]string{"1", "3"}, "a", "b")
	})
}

// After the cluster is recovered from a stale broker, the transactions that are open on that broker must be in
// doubt.
func TestTransactions_AfterTheClusterIsRecovered(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.StartTxnCluster(t, 2)
		p := f.Producer("shop", kgo.TransactionTimeout(lossTimeout))
		p.Commit("1", "a", "b")
		p.Open("2", "a", "b")
		d := f.Describe("shop")
		left := recoverFromFirst(f, 3, true)
		wantOpen(f, "a")
		wantRefusal(f, sendMarker(f, left, d, "a", false, kafkaToolEpoch), "is in doubt, and may be committed")
		wantRefusal(f, sendMarker(f, left, d, "a", false, txnmarker.CoordinatorOnly), "")
		f.Producer("shop").Commit("3", "a", "b")
		f.WantCommitted([]string{"1", "3"}, "a", "b")
	})
}

// Clients must see transaction version 2 and group version 1.
func TestTransactions_AreAFinalizedFeature(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.NewTxnCluster(t, 2, 3)
		f.Start()
		f.CreateOn(f.Admin, "a", 1, "2", 1, 2, 3)
		q := &kmsg.ApiVersionsRequest{ClientSoftwareName: "t", ClientSoftwareVersion: "1"}
		levels := map[string]int16{}
		for _, x := range brokertest.Request[*kmsg.ApiVersionsResponse](t, f.Admin, q).FinalizedFeatures {
			levels[x.Name] = x.MaxVersionLevel
		}
		if levels["transaction.version"] != 2 || levels["group.version"] != 1 {
			t.Errorf("features %v", levels)
		}
		f.Producer("shop").Commit("1", "a")
		f.WantCommitted([]string{"1"}, "a")
	})
}
