package bucket

import (
	"cmp"
	"context"
	"sync"

	"golang.org/x/sync/errgroup"

	"holdfast/internal/storage/objects"
)

// deletionsAtOnce is the number of concurrent delete requests. The concurrency hides the 30 ms that S3 takes per
// deletion.
const deletionsAtOnce = 16

// deleteConcurrently deletes each object with its own request. It starts no further requests once the store as a
// whole fails.
func (s *store) deleteConcurrently(ctx context.Context, names []string) (gone int, refused error) {
	var mu sync.Mutex
	failures := 0
	group, running := errgroup.WithContext(ctx)
	group.SetLimit(deletionsAtOnce)
	for _, name := range names {
		group.Go(func() error {
			if running.Err() != nil {
				return objects.Errorf(objects.Hangs, "delete %s: the store has not answered in time", s.url(name))
			}
			err := s.deleteOne(ctx, name)
			mu.Lock()
			defer mu.Unlock()
			if refused = cmp.Or(refused, err); err == nil {
				gone++
			}
			// Count these failures to stop early, because each may have spent a long time on retries.
			if objects.CauseOf(err) == objects.Failed {
				failures++
			}
			if objects.StopsDeletions(err) || failures > gone+deletionsAtOnce {
				return err
			}
			return nil
		})
	}
	err := group.Wait()
	return gone, cmp.Or(err, refused)
}
