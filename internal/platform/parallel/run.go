package parallel

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
)

// Each calls `do` for each index from 0 to n-1, with at most `limit` calls at a time, and returns when all have
// ended. The caller's goroutine is one of the workers, so a limit below 2 makes the calls in order.
func Each(n, limit int, do func(i int)) {
	var taken atomic.Int64
	work := func() {
		for i := int(taken.Add(1)) - 1; i < n; i = int(taken.Add(1)) - 1 {
			do(i)
		}
	}
	var others sync.WaitGroup
	for range min(n, limit) - 1 {
		others.Go(work)
	}
	work()
	others.Wait()
}

// Try is like Each, and returns the error that occurred first. An error does not prevent the remaining calls.
func Try(n, limit int, do func(i int) error) (first error) {
	var once sync.Once
	Each(n, limit, func(i int) {
		if err := do(i); err != nil {
			once.Do(func() { first = err })
		}
	})
	return first
}

// Entries calls `do` for all entries of a map at once, and returns when all calls have ended. The calls must not
// change the map.
func Entries[K comparable, V any](all map[K]V, do func(K, V)) {
	keys := slices.Collect(maps.Keys(all))
	Each(len(keys), len(keys), func(i int) { do(keys[i], all[keys[i]]) })
}
