package schemacopy

import (
	"sync"
	"sync/atomic"
)

// parallelRequests is the most concurrent requests sent to another registry.
const parallelRequests = 8

// inParallel calls `do` for each index below n, in up to parallelRequests goroutines, and returns when all calls
// have finished.
func inParallel(n int, do func(int)) {
	var group sync.WaitGroup
	var next atomic.Int64
	for range min(n, parallelRequests) {
		group.Go(func() {
			for i := int(next.Add(1)); i <= n; i = int(next.Add(1)) {
				do(i - 1)
			}
		})
	}
	group.Wait()
}
