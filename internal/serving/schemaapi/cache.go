package schemaapi

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"holdfast/internal/protocol/schema"
)

// The schema of an id never changes, so lookups by id can be cached. Entries expire only because an administrator
// may have erased the schema.

const (
	cacheFor      = time.Minute
	cacheBytesMax = 32 << 20
	// leaderBytesMax is the cache size on the leader of __schemas. It is small, because the leader already has
	// every schema in memory.
	leaderBytesMax = 512 << 10
	// renewWait is how long the refresh of an expired cache entry waits for the leader before the old entry is
	// served. It is short because ClickHouse times out after one second.
	renewWait = 250 * time.Millisecond
	// renewPause is how long an expired cache entry is served after a failed refresh, before the next attempt.
	renewPause = 5 * time.Second
	// subjectsMax is the maximum number of subjects stored in a cache entry. A caller who may describe none of them
	// has its request forwarded to the leader.
	subjectsMax = 8
)

func isOfID(target string) bool {
	return strings.HasPrefix(target, "/schemas/ids/") || strings.HasPrefix(target, "/schemas/guids/")
}

type cacheKey struct {
	target    string
	takesGUID bool
}

type cached struct {
	body     []byte
	subjects []string // A caller who may describe any of these subjects may read the entry.
	until    time.Time
}

func (k cacheKey) entrySize(e cached) int {
	if e.body == nil {
		return 0
	}
	return len(k.target) + len(e.body) + len(e.subjects)*schema.SubjectBytesMax
}

type cache struct {
	mu      sync.RWMutex
	entries map[cacheKey]cached
	bytes   int
}

func (c *cache) get(key cacheKey) cached {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.entries[key]
}

// put stores a cache entry, or removes the key if e is the zero value. It evicts arbitrary other entries to stay
// within bytesMax.
func (c *cache) put(key cacheKey, e cached, bytesMax int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.bytes += key.entrySize(e) - key.entrySize(c.entries[key])
	delete(c.entries, key)
	for other, old := range c.entries {
		if c.bytes <= bytesMax {
			break
		}
		c.bytes -= other.entrySize(old)
		delete(c.entries, other)
	}
	if c.entries == nil {
		c.entries = map[cacheKey]cached{}
	}
	if e.body != nil {
		c.entries[key] = e
	}
}

// expire marks all entries as expired, so that each is refreshed from the leader on its next use.
func (c *cache) expire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key, e := range c.entries {
		e.until = time.Time{}
		c.entries[key] = e
	}
}

func (s *Service) cacheLimit() int {
	if s.o.Registrar.Term().Leader == s.o.Self {
		return leaderBytesMax
	}
	return cacheBytesMax
}

func (s *Service) answerForID(ctx context.Context, call schema.Call) schema.Answer {
	key := cacheKey{call.Target, call.AcceptsGUID}
	e, now := s.cache.get(key), s.o.Clock.Now()
	kept := schema.Answer{Status: http.StatusOK, Body: e.body}
	isKept := slices.ContainsFunc(e.subjects, func(subject string) bool { return s.has(call.By, Describe, subject) })
	if isKept && now.Before(e.until) {
		return kept
	}
	if isKept {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, renewWait)
		defer cancel()
	}
	a := s.admit(ctx, call, s.sendWithRetry)
	switch {
	case a.Subject != "":
		if !slices.Contains(e.subjects, a.Subject) && len(e.subjects) < subjectsMax {
			e.subjects = append(slices.Clip(e.subjects), a.Subject)
		}
		s.cache.put(key, cached{a.Body, e.subjects, now.Add(cacheFor)}, s.cacheLimit())
	case isKept && a.Status == http.StatusServiceUnavailable:
		s.cache.put(key, cached{e.body, e.subjects, now.Add(renewPause)}, cacheBytesMax)
		return kept
	case isKept:
		s.cache.put(key, cached{}, cacheBytesMax)
	}
	return a
}
