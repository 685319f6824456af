package compaction_test

import (
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/compaction"
)

func TestLedger_Progress(t *testing.T) {
	waiting := []compaction.TombstoneRange{{From: 10, End: 20}}
	for _, c := range []struct {
		name                   string
		ledger                 compaction.Ledger
		start, cleaned, reaped kafka.Offset
	}{
		{"never compacted", compaction.Ledger{}, 7, 0, 0},
		{"after a round", compaction.Ledger{Cleaned: 50, SupersedeEnd: 50, Reaped: 5, Waiting: waiting}, 0, 50, 5},
		{"in a round", compaction.Ledger{Cleaned: 50, SupersedeEnd: 90, Reaped: 15, Waiting: waiting}, 0, 50, 10},
		{"tombstones below the start", compaction.Ledger{Cleaned: 50, SupersedeEnd: 50, Reaped: 15, Waiting: waiting}, 30, 50, 15},
		{"inherited", compaction.Ledger{SupersedeEnd: 90, Reaped: 15}, 0, 0, 0},
		{"inherited, and deleted since", compaction.Ledger{SupersedeEnd: 90, Reaped: 15}, 95, 90, 15},
	} {
		want := compaction.Progress{Cleaned: c.cleaned, Reaped: c.reaped}
		if got := c.ledger.Progress(c.start); got != want {
			t.Errorf("%s: progress = %+v, want %+v", c.name, got, want)
		}
	}
}
