package topics

import (
	"testing"

	"holdfast/internal/ops/plan"
)

func TestSeekTarget_NeverMovesAGroupForward(t *testing.T) {
	for _, c := range []struct {
		offsets map[int32]int64
		cut     int64
		want    string
	}{
		{map[int32]int64{0: 120}, 90, "90"},
		{map[int32]int64{0: 50}, 90, "50"},
		{map[int32]int64{1: 120}, 90, "start"},
		{map[int32]int64{0: 120}, -1, "start"},
	} {
		if got := seekTarget(plan.Commits{Offsets: c.offsets}, 0, c.cut); got != c.want {
			t.Errorf("%v, cut at %d: %s, want %s", c.offsets, c.cut, got, c.want)
		}
	}
}
