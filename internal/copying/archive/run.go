package archive

import "golang.org/x/sync/errgroup"

// readsAtOnce hides the 30 ms that S3 takes for each.
const readsAtOnce = 8

// each calls do for the numbers below n, several at once, and returns the first error.
func each(n int, do func(i int) error) error {
	var group errgroup.Group
	group.SetLimit(readsAtOnce)
	for i := range n {
		group.Go(func() error { return do(i) })
	}
	return group.Wait()
}
