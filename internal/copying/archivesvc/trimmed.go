package archivesvc

import (
	"cmp"
	"context"
	"slices"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/kafka"
)

// splitChunks serves a PreviewTrim call. It reads the current manifests, so it knows nothing of later uploads.
func (s *Service) splitChunks(ctx context.Context, trim archivecall.Trim) ([]archivecall.SplitChunk, error) {
	image := s.o.Quorum.Image()
	t := image.TopicByName(trim.Topic)
	if t == nil || !image.Archive().IsOwned() {
		return nil, nil
	}
	a, err := s.o.Stores.Archive("", ownID(image))
	if err != nil {
		return nil, err
	}
	chunks, errs := make([]archivecall.SplitChunk, len(t.Partitions)), make([]error, len(t.Partitions))
	parallel.Each(len(t.Partitions), workers, func(i int) {
		index := kafka.PartitionIndex(i)
		start, m := trim.Starts[index], image.Manifest(idOf(t.Partitions[i]))
		if m == nil || start == 0 || start < m.Start || start >= m.End {
			return
		}
		e, err := a.ChunkFrom(ctx, m.ID, archive.ObjectOf(m), start)
		chunks[i], errs[i] = archivecall.SplitChunk{Partition: index, From: e.From, Start: start, To: e.To}, err
	})
	return slices.DeleteFunc(chunks, func(c archivecall.SplitChunk) bool { return c.From == c.Start }), cmp.Or(errs...)
}
