package decode

import (
	"container/list"
	"sync"
	"time"

	"holdfast/internal/ops/decode/registry"
	"holdfast/internal/platform/clock"
)

const (
	schemasMax     = 1000
	schemaBytesMax = 4 << 20 // of their texts; parsed, they take 5 to 40 times as much
	missesMax      = 10_000
	missTime       = time.Minute
)

// verdict is what the registry's answer means for an id: a schema, or why there is none.
type verdict struct {
	schema schema
	bytes  int
	cause  Cause
	err    error
}

// cache keeps the schemas that were used last, and the ids without one. Those are kept apart: keys that are numbers
// look like ever new ids, and must not push the schemas out.
type cache struct {
	clock clock.Clock

	mu      sync.Mutex
	schemas map[cacheKey]*list.Element // of kept
	byUse   list.List                  // the last used in front
	bytes   int
	misses  map[cacheKey]miss
	asking  map[cacheKey]chan struct{} // closed when whoever asks has finished
}

// cacheKey keeps apart what was fetched with different rights.
type cacheKey struct {
	viewer string
	id     registry.ID
}

type kept struct {
	id cacheKey
	verdict
}

type miss struct {
	at time.Time
	verdict
}

func newCache(c clock.Clock) *cache {
	return &cache{clock: c, schemas: map[cacheKey]*list.Element{}, misses: map[cacheKey]miss{},
		asking: map[cacheKey]chan struct{}{}}
}

func (c *cache) get(id cacheKey) (verdict, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.schemas[id]; e != nil {
		c.byUse.MoveToFront(e)
		return e.Value.(*kept).verdict, true
	}
	m, ok := c.misses[id]
	return m.verdict, ok && c.clock.Since(m.at) < missTime
}

func (c *cache) put(id cacheKey, v verdict) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if v.schema == nil {
		if len(c.misses) >= missesMax {
			clear(c.misses)
		}
		c.misses[id] = miss{c.clock.Now(), v}
		return
	}
	c.schemas[id] = c.byUse.PushFront(&kept{id, v})
	c.bytes += v.bytes
	for len(c.schemas) > schemasMax || c.bytes > schemaBytesMax {
		oldest := c.byUse.Remove(c.byUse.Back()).(*kept)
		delete(c.schemas, oldest.id)
		c.bytes -= oldest.bytes
	}
}

// claim makes the caller the one who asks for an id, until release. If somebody else is, it returns what to wait for.
func (c *cache) claim(id cacheKey) (busy <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if other := c.asking[id]; other != nil {
		return other
	}
	c.asking[id] = make(chan struct{})
	return nil
}

func (c *cache) release(id cacheKey) {
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.asking[id])
	delete(c.asking, id)
}
