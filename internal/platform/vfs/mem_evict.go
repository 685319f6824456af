package vfs

// memReadAhead is the number of bytes that the in-memory file system reads ahead after a simulated page cache miss.
const memReadAhead = 128 << 10

// evictClean evicts all pages that are not dirty from the simulated page cache.
func (c *memContent) evictClean() {
	c.evicted = map[int64]bool{}
	for i := int64(0); i*BlockSize < c.size; i++ {
		if c.dirty[i] == nil {
			c.evicted[i] = true
		}
	}
}

// evict takes the pages of [off, off+n) out of the simulated page cache, as a direct write does.
func (c *memContent) evict(off, n int64) {
	if c.evicted == nil {
		c.evicted = map[int64]bool{}
	}
	for i := off / BlockSize; i*BlockSize < off+n; i++ {
		c.evicted[i] = true
	}
}

// isResident reports whether all pages of the byte range [off, off+n) are in the simulated page cache.
func (c *memContent) isResident(off, n int64) bool {
	for i := off / BlockSize; len(c.evicted) > 0 && i*BlockSize < off+n; i++ {
		if c.evicted[i] {
			return false
		}
	}
	return true
}

// load brings the byte range [off, off+n) into the simulated page cache. If any page was missing, the next `ahead`
// bytes are loaded too.
func (c *memContent) load(off, n, ahead int64) {
	if c.isResident(off, n) {
		return
	}
	for i := off / BlockSize; i*BlockSize < off+n+ahead; i++ {
		delete(c.evicted, i)
	}
}

// Resident implements File.
func (f *memFile) Resident(off, n int64) bool {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	return f.node.isResident(off, n)
}
