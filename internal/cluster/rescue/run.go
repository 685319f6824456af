package rescue

import "sync"

// sideBySide calls f with 0 to n-1, and waits for all.
func sideBySide(n int, f func(i int)) {
	var group sync.WaitGroup
	for i := range n {
		group.Go(func() { f(i) })
	}
	group.Wait()
}
