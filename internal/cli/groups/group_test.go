package groups

import (
	"fmt"
	"testing"

	"holdfast/internal/ops/lag"
)

func TestLag_IsALowerBoundIfItOmitsPartitions(t *testing.T) {
	for _, c := range []struct {
		hasUnstarted, isAtMost bool
		text, cell             string
	}{
		{false, false, "7 records, 0s behind", "7"},
		{true, false, "at least 7 records, 0s behind", ">=7"},
		{false, true, "at most 7 records, 0s behind", "<=7"},
		{true, true, "unknown", "?"},
	} {
		g := lag.Group{Lag: 7, LeastLag: 7, HasUnstarted: c.hasUnstarted}
		g.LeastQueue.WaitingAtMost = c.isAtMost
		if text, cell := lagText(g), fmt.Sprint(lagCell(g)); text != c.text || cell != c.cell {
			t.Errorf("%+v: got %q and %q", c, text, cell)
		}
	}
}
