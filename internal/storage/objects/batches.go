package objects

import (
	"cmp"
	"context"
	"slices"

	"holdfast/internal/storage/permit"
)

// BatchMax is the maximum number of objects that S3 deletes in one request.
const BatchMax = 1000

// InBatches implements Store.DeleteAll for a store that can delete up to BatchMax objects with one call of
// deleteBatch.
func InBatches(allowed permit.Objects, names []string, deleteBatch func([]string) (int, error)) (gone int, first error) {
	for _, name := range names {
		if err := allowed.Allow(name); err != nil {
			return 0, err
		}
	}
	for batch := range slices.Chunk(names, BatchMax) {
		n, err := deleteBatch(batch)
		gone += n
		if StopsDeletions(err) {
			return gone, err
		}
		if first = cmp.Or(first, err); n == 0 {
			break
		}
	}
	return gone, first
}

// StopsDeletions reports whether the error of one deletion affects the whole store, so that further deletions are
// pointless.
func StopsDeletions(err error) bool {
	return err != nil && CauseOf(err) != Denied && CauseOf(err) != Failed
}

// DeleteEach implements Store.DeleteAll for a store that deletes one object at a time.
func DeleteEach(ctx context.Context, s Store, allowed permit.Objects, names []string) (int, error) {
	return InBatches(allowed, names, func(batch []string) (gone int, first error) {
		for _, name := range batch {
			err := s.Delete(ctx, allowed, name)
			if StopsDeletions(err) {
				return gone, err
			}
			if first = cmp.Or(first, err); err == nil {
				gone++
			}
		}
		return gone, first
	})
}
