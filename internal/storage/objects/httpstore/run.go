package httpstore

import (
	"cmp"
	"context"
	"sync"

	"golang.org/x/sync/errgroup"

	"holdfast/internal/storage/objects"
)

// DeletionsAtOnce is the number of concurrent delete requests. The concurrency hides the 30 ms that S3 takes per
// deletion.
const DeletionsAtOnce = 16

// DeleteConcurrently deletes each object with its own call of `deleteOne`. It starts no further calls once the store
// as a whole fails.
func (l Location) DeleteConcurrently(ctx context.Context, names []string, deleteOne func(context.Context, string) error) (
	gone int, refused error) {
	var mu sync.Mutex
	failures := 0
	group, running := errgroup.WithContext(ctx)
	group.SetLimit(DeletionsAtOnce)
	for _, name := range names {
		group.Go(func() error {
			if running.Err() != nil {
				return objects.Errorf(objects.Hangs, "delete %s: the store has not answered in time", l.URL(name))
			}
			err := deleteOne(ctx, name)
			mu.Lock()
			defer mu.Unlock()
			if refused = cmp.Or(refused, err); err == nil {
				gone++
			}
			// Count these failures to stop early, because each may have spent a long time on retries.
			if objects.CauseOf(err) == objects.Failed {
				failures++
			}
			if objects.StopsDeletions(err) || failures > gone+DeletionsAtOnce {
				return err
			}
			return nil
		})
	}
	err := group.Wait()
	return gone, cmp.Or(err, refused)
}
