package compaction

import (
	"testing"

	"holdfast/internal/protocol/kafka"
)

func TestLedger_RipeAndWanted(t *testing.T) {
	two := Ledger{Cleaned: 50, Waiting: []TombstoneRange{{From: 10, End: 20, Since: 100}, {From: 30, End: 40, Since: 200}}}
	for _, x := range []struct {
		ledger       Ledger
		start        kafka.Offset
		now          kafka.Timestamp
		ripe, wanted kafka.Offset
	}{
		{Ledger{}, 0, 9999, 0, 0},
		{Ledger{}, 7, 9999, 7, 0},
		{Ledger{Cleaned: 50, Reaped: 20}, 0, 0, 50, 20},
		{Ledger{Reaped: 20}, 0, 0, 0, 0}, // a newly replicated log
		{two, 0, 1099, 10, 40},
		{two, 25, 1099, 30, 40},
		{two, 0, 1100, 30, 40},
		{two, 0, 1200, 50, 40},
	} {
		if ripe, wanted := x.ledger.ReapableEnd(x.start, x.now, 1000), x.ledger.CleanTarget(); ripe != x.ripe || wanted != x.wanted {
			t.Errorf("%+v: ripe %d, wanted %d", x, ripe, wanted)
		}
	}
	if got := two.ReapableEnd(0, Never-1, int64(Never)); got != 10 {
		t.Errorf("kept for ever, and ripe below %d", got)
	}
}

// A follower below its dirty ratio must still compact, in one round, when its leader needs that to remove
// tombstones.
func TestDecide_WantedByTheLeader(t *testing.T) {
	segments := []Segment{{End: 100, Size: 1000}, {Base: 100, End: 110, Size: 10}, {Base: 110, End: 120, Size: 10}}
	settings := Settings{MaxLag: int64(Never), SegmentAge: int64(Never), Ratio: 0.5}
	for wanted, want := range map[kafka.Offset][2]bool{0: {}, 100: {}, 105: {false, true}, 115: {true, false}, 125: {}} {
		p := Decide(View{Segments: segments, Ledger: Ledger{Cleaned: 100}, HighWatermark: 120, LastStable: 120, CleanTarget: wanted},
			settings)
		if got := [2]bool{p.Roll, p.Run != ""}; got != want {
			t.Errorf("wanted up to %d: roll and run %v, expected %v", wanted, got, want)
		}
	}
}
