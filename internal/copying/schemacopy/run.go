package schemacopy

import (
	"sync"
	"sync/atomic"
)

// asksAtOnce is how many requests another registry gets at a time.
const asksAtOnce = 8

// sideBySide calls do for each number below n, and returns when all are through.
func sideBySide(n int, do func(int)) {
	var group sync.WaitGroup
	var next atomic.Int64
	for range min(n, asksAtOnce) {
		group.Go(func() {
			for i := int(next.Add(1)); i <= n; i = int(next.Add(1)) {
				do(i - 1)
			}
		})
	}
	group.Wait()
}
