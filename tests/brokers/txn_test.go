package brokers_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// read_committed consumers must get only the committed records of both topics, and must stop at an open
// transaction.
func TestTransactions_CommitAndAbort(t *testing.T) {
	brokertest.KeepInShort(t)
	fixture.InBothVersions(t, func(t *testing.T, version int) {
		f := fixture.StartTxnCluster(t, version)
		p := f.Producer("shop")
		p.Commit("1", "a", "b")
		first := f.Describe("shop").ProducerEpoch
		p.Open("2", "a", "b")
		if stable, high := f.Ends("a"); stable != 2 || high != 3 {
			t.Errorf("with an open transaction at 2 the last stable offset is %d, and the high watermark %d", stable, high)
		}
		if d := f.Describe("shop"); d.State != "Ongoing" || len(d.Topics) != 2 {
			t.Errorf("the open transaction is described as %+v", d)
		}
		p.MustEnd(kgo.TryAbort)
		p.Commit("3", "a", "b")
		f.WantCommitted([]string{"1", "3"}, "a", "b")
		if last := f.Describe("shop").ProducerEpoch; (last > first) != (version == 2) {
			t.Errorf("the epoch went from %d to %d", first, last)
		}
		listed, err := kadm.NewClient(f.Admin).ListTransactions(t.Context(), nil, []string{"CompleteCommit"})
		if err != nil || !slices.Equal(listed.TransactionalIDs(), []string{"shop"}) {
			t.Errorf("listed: %v, %v", listed, err)
		}
		m, err := brokertest.Metadata(f.Admin, kafka.TransactionsTopic)
		if err != nil || len(m.Topics[kafka.TransactionsTopic].Partitions[0].Replicas) != 3 {
			t.Errorf("the internal topic: %+v, %v", m.Topics, err)
		}
	})
}
