package log

import (
	"container/list"
	"sync"
	"sync/atomic"
)

// CacheBytes is the capacity of a Cache. A reader needs about 10 KiB of cache for each segment that it is reading.
const CacheBytes = 32 << 20

// cachedBytesMin is the approximate memory overhead of one cache item.
const cachedBytesMin = 192

// Cache is an LRU cache of data from the index and checksum files of segments, shared by all logs of a data
// directory. All cached data has been verified and can be read again from disk. The zero value is an empty cache.
// Cache is safe for concurrent use, and takes no other lock while holding its mutex.
type Cache struct {
	editions atomic.Uint64

	mu    sync.Mutex
	items map[cacheKey]*list.Element
	order list.List // holds *cached values, most recently used first
	bytes int
	age   int // the number of calls of Age so far
}

// edition identifies a version of a segment's content that changes only by appends. A truncation or repair starts a
// new edition. Cache entries therefore never need invalidation, because no reader asks for an old edition.
type edition uint64

// cacheKey identifies one cached piece of a segment's index or checksum data.
type cacheKey struct {
	of   edition
	kind cacheKind
	part int64
}

type cacheKind uint8

const (
	offsetOutline cacheKind = iota
	offsetPage              // cacheKey.part is the number of entries up to the end of the page
	timeOutline
	timePage
	rebuiltIndex // cacheKey.part is the number of segment bytes that the index covers
	sumsPage     // cacheKey.part is the first block that the page covers
	transactionIndex
)

type cached struct {
	key   cacheKey
	value any
	bytes int
	used  int // the value of Cache.age when the item was last used
}

func (c *Cache) newEdition() edition { return edition(c.editions.Add(1)) }

// get returns the cached value for the key, or nil. The caller must not modify the value.
func (c *Cache) get(key cacheKey) any {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.items[key]
	if e == nil {
		return nil
	}
	c.order.MoveToFront(e)
	item := e.Value.(*cached)
	item.used = c.age
	return item.value
}

// put adds a value, and evicts the least recently used items to make room. A value larger than the whole cache
// stays until the next put.
func (c *Cache) put(key cacheKey, value any, bytes int) {
	item := &cached{key: key, value: value, bytes: bytes + cachedBytesMin}
	c.mu.Lock()
	defer c.mu.Unlock()
	if old := c.items[key]; old != nil {
		c.removeLocked(old)
	}
	for c.order.Len() > 0 && c.bytes+item.bytes > CacheBytes {
		c.removeLocked(c.order.Back())
	}
	if c.items == nil {
		c.items = make(map[cacheKey]*list.Element)
	}
	item.used = c.age
	c.items[key] = c.order.PushFront(item)
	c.bytes += item.bytes
}

func (c *Cache) removeLocked(e *list.Element) {
	item := c.order.Remove(e).(*cached)
	delete(c.items, item.key)
	c.bytes -= item.bytes
}

// Age evicts the items that have not been used since the previous call of Age.
func (c *Cache) Age() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.order.Len() > 0 && c.order.Back().Value.(*cached).used < c.age {
		c.removeLocked(c.order.Back())
	}
	if c.order.Len() == 0 {
		c.items = nil // a Go map never shrinks, so release it
	}
	c.age++
}

// Bytes returns the approximate memory use of the cache.
func (c *Cache) Bytes() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.bytes
}
