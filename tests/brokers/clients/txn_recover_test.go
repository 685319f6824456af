package clients_test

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
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// recoverFromFirst cuts the power of the first `running` brokers, and recovers the cluster from broker 1.
func recoverFromFirst(f *fixture.TxnCluster, running int, stale bool) *brokertest.Broker {
	f.T.Helper()
	for i, b := range f.Brokers[:running] {
		b.PowerCut(uint64(i))
	}
	left := f.Brokers[0]
	err := left.Offline(func(d *rescue.Directory) error {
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
	if err := errors.Join(err, left.Start(f.T.Context())); err != nil {
		f.T.Fatal(err)
	}
	f.Admin = f.Client()
	f.T.Cleanup(f.Admin.Close)
	return left
}

// halfMarked returns a cluster with an acknowledged commit whose marker is written to topic "a", but not yet to "c"
// or "d".
func halfMarked(t *testing.T, version int) (*fixture.TxnCluster, kadm.DescribedTransaction) {
	f := fixture.StartTxnCluster(t, version)
	f.CreateOn(f.Admin, "c", 1, "3", 1, 2, 3)
	f.CreateOn(f.Admin, "d", 1, "3", 1, 2, 3)
	p := f.Producer("shop")
	p.Commit("1", "a", "c", "d")
	p.Open("2", "a", "c", "d")
	d := f.Describe("shop")
	f.Brokers[2].Kill(1)
	f.AwaitISR(f.Admin, "c", 0, 2)
	f.AwaitISR(f.Admin, "d", 0, 2)
	p.MustEnd(kgo.TryCommit)
	f.WantCommitted([]string{"1", "2"}, "a")
	return f, d
}

func TestTransactions_AWholeSurvivorCompletesACommit(t *testing.T) {
	fixture.InVersion(t, 1, func(t *testing.T, version int) {
		f, _ := halfMarked(t, version)
		recoverFromFirst(f, 2, false)
		f.WantCommitted([]string{"1", "2"}, "a", "c", "d")
		f.Producer("shop").Commit("3", "a")
	})
}

func TestTransactions_AStaleSurvivorKeepsItsDecision(t *testing.T) {
	fixture.InVersion(t, 1, func(t *testing.T, version int) {
		f, d := halfMarked(t, version)
		left := recoverFromFirst(f, 2, true)
		<-time.After(3 * time.Second)
		wantRefusal(f, operatorEnds(f, left, d, "c", false), "is in doubt, and may be committed")
		wantRefusal(f, sendMarker(f, left, d, "c", false, txnmarker.CoordinatorOnly), "its commit is decided")
		wantRefusal(f, sendMarker(f, left, d, "d", false, txnmarker.PartitionOnly), "")
		wantRefusal(f, sendMarker(f, left, d, "c", true, txnmarker.CoordinatorOnly), "")
		wantRefusal(f, operatorEnds(f, left, d, "c", false), "its commit is decided")
		wantRefusal(f, operatorEnds(f, left, d, "c", true), "")
		f.WantCommitted([]string{"1", "2"}, "a", "c")
		f.WantCommitted([]string{"1"}, "d")
	})
}
