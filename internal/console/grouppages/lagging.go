package grouppages

import (
	"context"
	"slices"

	"holdfast/internal/ops/lag"
)

// keepingUp returns the names of the groups that have a lag, but keep up. It leaves `groups` unchanged, and omits those
// that it could not check.
func keepingUp(ctx context.Context, s lag.Source, groups []lag.Group) map[string]bool {
	var checked, nearEnd, unsampled []lag.Group
	for _, g := range groups {
		if g.LeastLag > 0 && ctx.Err() == nil {
			g.Offsets = slices.Clone(g.Offsets)
			checked = append(checked, g)
		}
	}
	s.FindHistory(ctx, checked) // The page of a group reports a failure.
	found := map[string]bool{}
	for _, g := range checked {
		found[g.Group] = g.KeepsUp()
		switch {
		case !found[g.Group] && slices.ContainsFunc(g.Offsets, mayLagByMarker):
			nearEnd = append(nearEnd, g)
		case found[g.Group] && g.HasUnknownArrivals():
			unsampled = append(unsampled, g)
		}
	}
	for _, unsure := range [][]lag.Group{nearEnd, unsampled} { // Each list has its own budget.
		if len(unsure) > 0 {
			s.FindAges(ctx, unsure, lag.ReadBudget{Partitions: max(1, probesPerPage/len(unsure)), Bytes: checkBytes, LocalOnly: true})
		}
		for _, g := range unsure {
			found[g.Group] = g.KeepsUp()
		}
	}
	return found
}

// checkBytes limits the bytes that keepingUp fetches from each leader to tell transaction markers from records, and
// again to read timestamps.
const checkBytes = 256 << 10

// mayLagByMarker reports whether the lag may be only a transaction marker, past which most consumers do not commit.
func mayLagByMarker(p lag.PartitionLag) bool { return p.Lag == 1 }
