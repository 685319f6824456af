// Package membudget makes goroutines take turns with a limited amount of memory. Unlike a semaphore, it admits an
// amount above its size, which then runs alone.
package membudget

import "sync"

// Budget hands out memory in the order of the requests. A holder must not wait for anything but the processor or the
// disk, so every wait ends. It is safe for concurrent use.
type Budget struct {
	mu         sync.Mutex
	changed    sync.Cond
	size, used int
	// next is the number of the next request that waits, and first that of the oldest one that still does.
	next, first uint64
}

// New returns a Budget of `size` bytes.
func New(size int) *Budget {
	b := &Budget{size: size}
	b.changed.L = &b.mu
	return b
}

// Resize changes the size.
func (b *Budget) Resize(size int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.size = size
	b.changed.Broadcast()
}

// Acquire waits until the bytes fit, or until nothing else is held. The caller must hold nothing of this budget.
func (b *Budget) Acquire(bytes int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	own := b.next
	b.next++
	for own != b.first || b.used > 0 && b.used+bytes > b.size {
		b.changed.Wait()
	}
	b.first++
	b.used += bytes
	b.changed.Broadcast()
}

// TryGrow adds `more` bytes to the `held` bytes of the caller if that needs no wait, and reports whether it did.
func (b *Budget) TryGrow(held, more int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next != b.first || b.used > held && b.used+more > b.size {
		return false
	}
	b.used += more
	return true
}

// Release returns bytes to the budget.
func (b *Budget) Release(bytes int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used -= bytes
	b.changed.Broadcast()
}
