package scan

import (
	"context"

	"holdfast/internal/ops/leaders"
)

// Evicted counts the offsets of a cursor that the leaders must download from the store of a tiered topic. Partitions
// whose leaders do not answer are not counted.
func Evicted(ctx context.Context, l Leaders, c Cursor) (offsets int64) {
	local := l.List(ctx, c.Partitions(), leaders.LocalStart)
	for _, s := range c {
		if start, known := local[s.Partition]; known && start.Err == nil {
			offsets += max(0, min(s.To, start.Offset)-s.From)
		}
	}
	return offsets
}
