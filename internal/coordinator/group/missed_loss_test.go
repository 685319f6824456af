package group

import (
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// A leader may report the same lost offsets again, and they count once. Another loss in the same topic still counts.
func TestMissed_CountsEachLossOnce(t *testing.T) {
	r := newMissedRig(t)
	r.mustCommit("g", 0, 10)
	r.mustCommit("g", 1, 10)
	for _, c := range []struct {
		name           string
		partition      int32
		from, to, want int64
	}{
		{"the first loss", 0, 50, 60, 10},
		{"the same loss again", 0, 50, 60, 0},
		{"a later loss", 0, 70, 75, 5},
		{"a loss of the same offsets in another partition", 1, 50, 60, 10},
	} {
		if code := r.tell(0, removal(c.partition, c.from, c.to, wire.MissedByLoss)); code != kafka.ErrNone {
			t.Fatalf("%s: %v", c.name, code)
		}
		if got := r.m.TakeMissedCount(); got != c.want {
			t.Errorf("%s: %d offsets count as missed, want %d", c.name, got, c.want)
		}
	}
}
