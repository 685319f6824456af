package brokers_test

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/rescue"
	"holdfast/internal/coordinator/txnmarker"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// recoverFromFirst cuts the power of the first `running` brokers, and recovers the cluster from broker 1.
func (f *txnFlock) recoverFromFirst(running int, stale bool) *box {
	f.t.Helper()
	for i, b := range f.boxes[:running] {
		b.powerCut(uint64(i))
	}
	left := f.boxes[0]
	err := left.offline(func(d *rescue.Directory) error {
		if stale {
			d.AsStale()
		}
		plan, err := d.Plan(nil, false)
		if err != nil {
			return err
		}
		coordinator := kafka.TopicIDPartition{TopicID: d.Remains().Image.TopicByName(kafka.TransactionsTopic).ID}
		return errors.Join(d.Batches(coordinator, func([]byte, record.Header) error { return nil }), d.Found(plan))
	})
	if err := errors.Join(err, left.start(f.t.Context())); err != nil {
		f.t.Fatal(err)
	}
	f.admin = f.client()
	f.t.Cleanup(f.admin.Close)
	return left
}

// halfMarked returns a cluster with an acknowledged commit whose marker is written to topic "a", but not yet to "c"
// or "d".
func halfMarked(t *testing.T, version int) (*txnFlock, kadm.DescribedTransaction) {
	f := startTxnFlock(t, version)
	f.createOn(f.admin, "c", 1, "3", 1, 2, 3)
	f.createOn(f.admin, "d", 1, "3", 1, 2, 3)
	p := f.producer("shop")
	p.commit("1", "a", "c", "d")
	p.open("2", "a", "c", "d")
	d := f.describe("shop")
	f.boxes[2].kill(1)
	f.awaitISR(f.admin, "c", 0, 2)
	f.awaitISR(f.admin, "d", 0, 2)
	p.mustEnd(kgo.TryCommit)
	f.wantCommitted([]string{"1", "2"}, "a")
	return f, d
}

func TestTransactions_AWholeSurvivorCompletesACommit(t *testing.T) {
	inVersion(t, 1, func(t *testing.T, version int) {
		f, _ := halfMarked(t, version)
		f.recoverFromFirst(2, false)
		f.wantCommitted([]string{"1", "2"}, "a", "c", "d")
		f.producer("shop").commit("3", "a")
	})
}

func TestTransactions_AStaleSurvivorKeepsItsDecision(t *testing.T) {
	inVersion(t, 1, func(t *testing.T, version int) {
		f, d := halfMarked(t, version)
		left := f.recoverFromFirst(2, true)
		<-time.After(3 * time.Second)
		f.wantRefusal(f.operatorEnds(left, d, "c", false), "is in doubt, and may be committed")
		f.wantRefusal(f.sendMarker(left, d, "c", false, txnmarker.CoordinatorOnly), "its commit is decided")
		f.wantRefusal(f.sendMarker(left, d, "d", false, txnmarker.PartitionOnly), "")
		f.wantRefusal(f.sendMarker(left, d, "c", true, txnmarker.CoordinatorOnly), "")
		f.wantRefusal(f.operatorEnds(left, d, "c", false), "its commit is decided")
		f.wantRefusal(f.operatorEnds(left, d, "c", true), "")
		f.wantCommitted([]string{"1", "2"}, "a", "c")
		f.wantCommitted([]string{"1"}, "d")
	})
}
