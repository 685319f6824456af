package vfs

import "maps"

// memReadAhead is how much a read that waits for the medium brings in beyond its end.
const memReadAhead = 128 << 10

// evictClean takes the pages out of the cache that the medium has.
func (c *memContent) evictClean() {
	c.evicted = map[int64]bool{}
	for i := int64(0); i*BlockSize < c.size; i++ {
		if c.dirty[i] == nil {
			c.evicted[i] = true
		}
	}
}

// isResident reports whether no page of [off, off+n) is evicted.
func (c *memContent) isResident(off, n int64) bool {
	for i := off / BlockSize; len(c.evicted) > 0 && i*BlockSize < off+n; i++ {
		if c.evicted[i] {
			return false
		}
	}
	return true
}

// load brings the pages of [off, off+n) back. If one was missing, so many bytes behind them come, too.
func (c *memContent) load(off, n, ahead int64) {
	if !c.isResident(off, n) {
		maps.DeleteFunc(c.evicted, func(i int64, _ bool) bool { return i >= off/BlockSize && i*BlockSize < off+n+ahead })
	}
}

// Resident implements File.
func (f *memFile) Resident(off, n int64) bool {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	return f.node.isResident(off, n)
}
