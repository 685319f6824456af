package txncoord

import (
	"slices"
	"testing"
	"testing/synctest"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/host/hosttest"
	"holdfast/internal/protocol/kafka"
)

func TestHasLostDecisions(t *testing.T) {
	loss := func(cause meta.Cause, topic string) meta.Record {
		return &meta.Incident{Cause: cause, Partitions: 1, Ranges: []meta.Range{{Topic: topic, From: 3, To: 5}}}
	}
	gap, powerCut := loss(meta.RecordsGivenUp, kafka.TransactionsTopic), loss(meta.CacheLost, "clicks")
	for name, c := range map[string]struct {
		ledger []meta.Record
		want   bool
	}{
		"other topics":                       {[]meta.Record{powerCut, loss(meta.RecordsGivenUp, "clicks")}, false},
		"a gap":                              {[]meta.Record{gap, powerCut}, true},
		"a gap that the ledger has dropped":  {append([]meta.Record{gap}, slices.Repeat([]meta.Record{powerCut}, meta.RingSize)...), true},
		"a ledger that may have lost an end": {[]meta.Record{loss(meta.ClusterRecovered, "clicks")}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := hosttest.New(t, kafka.TransactionsTopic, 1)
			b.Apply(c.ledger...)
			if got := hasLostDecisions(b.Image()); got != c.want {
				t.Errorf("%s: %v", name, got)
			}
		})
	}
}
