package log

import (
	"container/list"
	"sync"
	"sync/atomic"
)

// CacheBytes is the size of a Cache. A reader needs about 10 KiB of it for each segment that it is in.
const CacheBytes = 32 << 20

// cachedBytesMin is about what the cache itself needs for each item.
const cachedBytesMin = 192

// Cache keeps what readers have taken from the files beside segments, for all logs of a directory. All of it has been verified,
// and can be read again. The zero value is empty. It is safe for concurrent use, and its mutex is a leaf.
type Cache struct {
	editions atomic.Uint64

	mu    sync.Mutex
	items map[cacheKey]*list.Element
	order list.List // of *cached, the one that was used last in front
	bytes int
	age   int // calls of Age
}

// edition names one state of a segment's bytes, to which only appends add. A cut or a repair begins another, so nothing is ever
// taken out of the cache for being wrong: nobody asks for it any more.
type edition uint64

// cacheKey names a part of what is known of a segment.
type cacheKey struct {
	of   edition
	kind cacheKind
	part int64
}

type cacheKind uint8

const (
	offsetOutline cacheKind = iota
	offsetPage              // part: the entries up to its end
	timeOutline
	timePage
	rebuiltIndex // part: the bytes that it covers
	sumsPage     // part: its first block
	transactionIndex
)

type cached struct {
	key   cacheKey
	value any
	bytes int
	used  int // Cache.age then
}

func (c *Cache) newEdition() edition { return edition(c.editions.Add(1)) }

// get returns nil for what is not there. Nobody may change a value.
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

// put adds a value in the place of those that were not used for longest. One that is larger than the cache stays until the next.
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

// Age gives back what nobody has used since the call before.
func (c *Cache) Age() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.order.Len() > 0 && c.order.Back().Value.(*cached).used < c.age {
		c.removeLocked(c.order.Back())
	}
	if c.order.Len() == 0 {
		c.items = nil // a map never shrinks
	}
	c.age++
}

// Bytes is about how much memory the cache holds.
func (c *Cache) Bytes() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.bytes
}
