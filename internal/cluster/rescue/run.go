package rescue

import "sync"

// inParallel calls f concurrently for each index from 0 to n-1, and waits for all calls to return.
func inParallel(n int, f func(i int)) {
	var group sync.WaitGroup
	for i := range n {
		group.Go(func() { f(i) })
	}
	group.Wait()
}
