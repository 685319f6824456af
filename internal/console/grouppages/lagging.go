package grouppages

import (
	"context"
	"slices"

	"holdfast/internal/ops/lag"
)

// keepingUp returns the names of the groups that have a lag, but keep up. It leaves `groups` unchanged, and omits those
// that it could not check.
func keepingUp(ctx context.Context, s lag.Source, groups []lag.Group) map[string]bool {
	var checked, nearEnd []lag.Group
	for _, g := range groups {
		if g.LeastLag > 0 && ctx.Err() == nil {
			g.Offsets = slices.Clone(g.Offsets)
			checked = append(checked, g)
		}
	}
	s.FindHistory(ctx, checked) // The page of a group reports a failure.
	found := map[string]bool{}
	for _, g := range checked {
		if found[g.Group] = g.KeepsUp(); !found[g.Group] && slices.ContainsFunc(g.Offsets, mayLagByMarker) {
			nearEnd = append(nearEnd, g)
		}
	}
	if len(nearEnd) > 0 {
		s.FindAges(ctx, nearEnd, lag.ReadBudget{Partitions: max(1, probesPerPage/len(nearEnd)), Bytes: markerBytes, LocalOnly: true})
	}
	for _, g := range nearEnd {
		found[g.Group] = g.KeepsUp()
	}
	return found
}

// markerBytes limits the bytes that keepingUp fetches from each leader to tell transaction markers from records.
const markerBytes = 256 << 10

// mayLagByMarker reports whether the lag may be only a transaction marker, past which most consumers do not commit.
func mayLagByMarker(p lag.PartitionLag) bool { return p.Lag == 1 }
