package schemaapi

import (
	"context"
	"crypto/sha256"
	"fmt"
	"sync"

	"golang.org/x/sync/semaphore"

	"holdfast/internal/protocol/schema"
	"holdfast/internal/protocol/schemaformats"
)

// Every client that starts sends or fetches schemas that the registry knows, and parsing one with large imports takes
// a tenth of a second. So the leader caches what it has computed from a text, but never the syntax tree. A key covers
// all inputs of the computation, so an entry is never outdated. Authorization comes before the cache.

const (
	parseCacheBytesMax = 16 << 20
	parseEntryBytes    = 512 // parseEntryBytes is the approximate memory of an entry or a reference, without texts.
)

// These are the types of the cache's keys.
type (
	bodyKey  [sha256.Size]byte // bodyKey is the hash of a request body.
	draftKey struct {
		body    bodyKey
		targets string // targets identifies the versions and schemas that the body's references lead to.
	}
	serializedKey storedKey
	resolvedKey   storedKey
	bareSumKey    struct {
		storedKey
		how schemaformats.Spelling
	}
	storedKey struct {
		id  schema.ID
		sum schema.Sum
	}
)

type parseResult struct {
	value any
	bytes int
}

// parseCache holds the results of parsing, within parseCacheBytesMax. It is safe for concurrent use.
type parseCache struct {
	mu      sync.RWMutex
	results map[any]parseResult
	bytes   int
}

func (c *parseCache) get(key any) any {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.results[key].value
}

// put stores a result whose texts have the given size. It evicts arbitrary other results to make room.
func (c *parseCache) put(key, value any, bytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	bytes += parseEntryBytes
	if _, has := c.results[key]; has || bytes > parseCacheBytesMax {
		return
	}
	c.bytes += bytes
	for other, old := range c.results {
		if c.bytes <= parseCacheBytesMax {
			break
		}
		c.bytes -= old.bytes
		delete(c.results, other)
	}
	if c.results == nil {
		c.results = map[any]parseResult{}
	}
	c.results[key] = parseResult{value, bytes}
}

// parseOnce returns the cached result for the key, or else runs `parse` in one of the slots and caches the result.
// `parse` also returns the result's size in bytes. Errors are not cached.
func parseOnce[T any](ctx context.Context, c *parseCache, slots *semaphore.Weighted, key any, parse func() (T, int, error)) (T, error) {
	result, isCached := c.get(key).(T)
	if isCached {
		return result, nil
	}
	err := withSlot(ctx, slots, func() (err error) {
		// Another request may have parsed the same schema while this request waited.
		if result, isCached = c.get(key).(T); isCached {
			return nil
		}
		var bytes int
		if result, bytes, err = parse(); err == nil {
			c.put(key, result, bytes)
		}
		return err
	})
	return result, err
}

// read is schemaformats.Read with the cache, for the schema x of a request body. The caller may set the fields of the
// draft.
func (r *request) read(ctx context.Context, body bodyKey, x schema.Schema) (*schemaformats.Draft, error) {
	// A cached result would hide that an import was lost. Read fails for such a schema before it parses anything.
	if !schemaformats.HasImports(&x, r.Schema) {
		return schemaformats.Read(x, r.Schema)
	}
	var targets []byte
	for _, to := range x.References {
		targets = fmt.Appendf(targets, "%d %d %s", to.Version, to.ID, to.Sum[:])
	}
	var whole *schemaformats.Draft
	compact, err := parseOnce(ctx, &r.s.parsed, r.s.cpuSlots, draftKey{body, string(targets)},
		func() (small schemaformats.Draft, bytes int, err error) {
			if whole, err = schemaformats.Read(x, r.Schema); err == nil {
				small, bytes = whole.Compact()
			}
			return small, bytes + parseEntryBytes*len(x.References), err
		})
	if whole != nil {
		return whole, err
	}
	return &compact, err
}

// bareSum is schemaformats.BareSum with the cache.
func (r *request) bareSum(ctx context.Context, x *schema.Schema, how schemaformats.Spelling) (schema.Sum, error) {
	return parseOnce(ctx, &r.s.parsed, r.s.cpuSlots, bareSumKey{storedKey{x.ID, x.Sum}, how}, func() (schema.Sum, int, error) {
		sum, err := schemaformats.BareSum(*x, how, r.Schema)
		return sum, 0, err
	})
}

// serialize is schemaformats.Serialize with the cache.
func (r *request) serialize(ctx context.Context, x *schema.Schema) (string, error) {
	return parseOnce(ctx, &r.s.parsed, r.s.cpuSlots, serializedKey{x.ID, x.Sum}, func() (string, int, error) {
		text, err := schemaformats.Serialize(x, r.Schema)
		return text, len(text), err
	})
}

// inlineImports is schemaformats.Resolve with the cache.
func (r *request) inlineImports(ctx context.Context, x *schema.Schema) (string, error) {
	return parseOnce(ctx, &r.s.parsed, r.s.cpuSlots, resolvedKey{x.ID, x.Sum}, func() (string, int, error) {
		text, err := schemaformats.Resolve(x, r.Schema)
		return text, len(text), err
	})
}
