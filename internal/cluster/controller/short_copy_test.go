package controller_test

import (
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/protocol/kafka"
)

// A sole replica that lost records may also have lost transaction markers, so its transactions are in doubt, as
// after a forced recovery.
func TestShortCopy_GoesOnAsAfterAForcedRecovery(t *testing.T) {
	w := newWorld(t, 1)
	w.mustDo(create(topic("orders", 1, 1)))
	before := w.first("orders")
	id := kafka.TopicIDPartition{TopicID: before.TopicID}
	short := controller.ShortReplica{ID: id, Missing: controller.Span{From: 5, To: -1}, Cached: true}
	report := controller.ReportLost{Broker: 1, Epoch: w.epoch(1), Short: []controller.ShortReplica{short, short}}
	w.mustDo(report)
	w.mustDo(report) // a retry after a lost response
	p := w.first("orders")
	if f := p.Forced; p.Leader != 1 || p.LeaderEpoch != before.LeaderEpoch+1 || f == nil || f.LeaderEpoch != p.LeaderEpoch || f.Cut != 5 {
		t.Errorf("leader %d in epoch %d after %d, forced: %+v", p.Leader, p.LeaderEpoch, before.LeaderEpoch, f)
	}
	if got := w.image.Incidents(); len(got) != 1 {
		t.Errorf("the ledger has %v, want the loss alone", got)
	}
}
