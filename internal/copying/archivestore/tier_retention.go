package archivestore

import (
	"context"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/protocol/kafka"
)

// ExpiredEnd returns the offset below which the chunks of the manifest `m` have expired. It reads the manifest, and
// usually at most one page. The offset is also valid with an error.
func (a Archive) ExpiredEnd(ctx context.Context, m *meta.Manifest, r archive.Retention) (kafka.Offset, error) {
	dir := archive.Dir(m.ID)
	l, err := a.readManifest(ctx, dir, archive.ObjectOf(m))
	if err != nil {
		return r.Start, err
	}
	return r.End(l, func(page archive.Entry) (archive.ChunkList, error) { return a.readPage(ctx, dir, page, l.Start) })
}
