package compaction_test

import (
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/compaction"
)

func TestUncounted_IsWhatCompactionHasYetToShrink(t *testing.T) {
	tombstones := []compaction.TombstoneRange{{From: 12, End: 20, Since: 100}}
	for name, c := range map[string]struct {
		ledger  compaction.Ledger
		copyEnd kafka.Offset
		minLag  int64
		want    int64
		isDue   bool
	}{
		"a round is due":             {want: 1100, isDue: true},
		"too little is dirty":        {ledger: compaction.Ledger{Cleaned: 10}},
		"all is too young":           {minLag: 1000},
		"a copy that is too young":   {minLag: 1000, copyEnd: 25, want: 1110},
		"a copy that is half clean":  {ledger: compaction.Ledger{Cleaned: 10}, copyEnd: 20, want: 100, isDue: true},
		"a copy with its tombstones": {ledger: compaction.Ledger{Cleaned: 20, Waiting: tombstones}, copyEnd: 20, want: 100},
		"tombstones of its own":      {ledger: compaction.Ledger{Cleaned: 20, Waiting: tombstones}, copyEnd: 12},
		"a copy that is clean":       {ledger: compaction.Ledger{Cleaned: 20}, copyEnd: 20},
	} {
		v := compaction.View{Ledger: c.ledger, CopyEnd: c.copyEnd, HighWatermark: 30, LastStable: 30, Now: 100,
			Segments: []compaction.Segment{{End: 10, Size: 1000}, {Base: 10, End: 20, Size: 100}, {Base: 20, End: 30, Size: 10}}}
		s := compaction.Settings{MinLag: c.minLag, MaxLag: 5000, DeleteRetention: 5000, SegmentAge: 5000, Ratio: 0.5}
		got, plan := compaction.Uncounted(v, s), compaction.Decide(v, s)
		if got != c.want || (plan.Run != "") != c.isDue || plan.Roll != (c.copyEnd > 20) {
			t.Errorf("%s: %d bytes, and not %d; %+v", name, got, c.want, plan)
		}
	}
}
