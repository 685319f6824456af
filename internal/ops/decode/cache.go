package decode

import (
	"container/list"
	"sync"
	"time"

	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/platform/clock"
)

const (
	schemasMax = 1000
	// schemaBytesMax limits the total size of the cached schemas' texts. Parsed schemas take 5 to 40 times as much
	// memory.
	schemaBytesMax = 4 << 20
	missesMax      = 10_000
	missTTL        = time.Minute
)

// lookupResult is the result of looking up a schema id: the parsed schema, or the reason why there is none.
type lookupResult struct {
	schema schema
	bytes  int
	cause  Cause
	err    error
}

// cache holds the most recently used schemas and, separately, the ids that have no usable schema. Numeric keys look
// like an endless series of new schema ids, and these misses must not evict real schemas.
type cache struct {
	clock clock.Clock

	mu       sync.Mutex
	schemas  map[cacheKey]*list.Element // Each element's value is a *cachedSchema.
	lru      list.List                  // lru lists the schemas, most recently used first.
	bytes    int
	misses   map[cacheKey]miss
	inFlight map[cacheKey]chan struct{} // inFlight has a channel for each running lookup, which is closed when the lookup ends.
}

// cacheKey identifies a cached schema. It includes the viewer, so that users with different permissions do not
// share schemas.
type cacheKey struct {
	viewer string
	id     schemalookup.ID
}

type cachedSchema struct {
	id cacheKey
	lookupResult
}

type miss struct {
	at time.Time
	lookupResult
}

func newCache(c clock.Clock) *cache {
	return &cache{clock: c, schemas: map[cacheKey]*list.Element{}, misses: map[cacheKey]miss{},
		inFlight: map[cacheKey]chan struct{}{}}
}

func (c *cache) get(id cacheKey) (lookupResult, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.schemas[id]; e != nil {
		c.lru.MoveToFront(e)
		return e.Value.(*cachedSchema).lookupResult, true
	}
	m, ok := c.misses[id]
	return m.lookupResult, ok && c.clock.Since(m.at) < missTTL
}

func (c *cache) put(id cacheKey, v lookupResult) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if v.schema == nil {
		if len(c.misses) >= missesMax {
			clear(c.misses)
		}
		c.misses[id] = miss{c.clock.Now(), v}
		return
	}
	c.schemas[id] = c.lru.PushFront(&cachedSchema{id, v})
	c.bytes += v.bytes
	for len(c.schemas) > schemasMax || c.bytes > schemaBytesMax {
		oldest := c.lru.Remove(c.lru.Back()).(*cachedSchema)
		delete(c.schemas, oldest.id)
		c.bytes -= oldest.bytes
	}
}

// beginLookup returns nil and reserves the lookup of an id for the caller, who must then call endLookup. If another
// lookup of the id is running, it returns a channel that is closed when that lookup ends.
func (c *cache) beginLookup(id cacheKey) (busy <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if other := c.inFlight[id]; other != nil {
		return other
	}
	c.inFlight[id] = make(chan struct{})
	return nil
}

func (c *cache) endLookup(id cacheKey) {
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.inFlight[id])
	delete(c.inFlight, id)
}
