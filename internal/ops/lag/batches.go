package lag

import (
	"context"
	"iter"
)

// LagsInBatches aims for batchSize partitions and members per batch, each of which takes about 1 KiB while the lags
// are computed. The size of a group is not known in advance, so each batch is sized from the previous one.
const (
	batchSize                        = 2000
	batchGroupsFirst, batchGroupsMax = 8, 64 // These are the number of groups in the first batch, and the maximum in any batch.
)

// LagsInBatches calls Lags for a few groups at a time, to limit memory. A leader that times out in one batch is not
// queried for later batches.
func (s Source) LagsInBatches(ctx context.Context, names []string) iter.Seq[[]Group] {
	s.sharedReader = s.reader()
	return func(yield func([]Group) bool) {
		for rest, n := names, batchGroupsFirst; len(rest) > 0; {
			piece := s.Lags(ctx, rest[:min(n, len(rest))])
			rest = rest[len(piece):]
			size := 1
			for i := range piece {
				size += piece[i].Size()
			}
			n = min(max(batchSize*len(piece)/size, 1), batchGroupsMax)
			if !yield(piece) {
				return
			}
		}
	}
}

// Size estimates the memory of the group as its number of partitions and members. Each KiB of subscriptions,
// assignments and commit metadata adds one.
func (g *Group) Size() int {
	text := g.payloadBytes
	for i := range g.Offsets {
		text += len(g.Offsets[i].Metadata)
	}
	return len(g.Offsets) + len(g.Members) + text>>10
}
