package archivestore

import "golang.org/x/sync/errgroup"

// readsAtOnce is the number of parallel store requests. Parallelism hides the latency of S3, about 30 ms per
// request.
const readsAtOnce = 8

// inParallel calls `do` for 0 to n-1, with up to readsAtOnce calls at a time, and returns the first error.
func inParallel(n int, do func(i int) error) error {
	var group errgroup.Group
	group.SetLimit(readsAtOnce)
	for i := range n {
		group.Go(func() error { return do(i) })
	}
	return group.Wait()
}
