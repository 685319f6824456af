package schemas

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"holdfast/internal/protocol/schema"
)

// An id never gets another schema, so its answer may be kept. It is asked for again only because it may have been erased.

const (
	cacheFor      = time.Minute
	cacheBytesMax = 32 << 20
	// leaderBytesMax is less, because the leader has every schema in its state already.
	leaderBytesMax = 512 << 10
	// renewWait is how long a kept answer waits for the leader: ClickHouse gives up after a second.
	renewWait = 250 * time.Millisecond
	// renewPause is how long it is served after that, without asking.
	renewPause = 5 * time.Second
	// subjectsMax is how many subjects an entry knows. The readers of others ask the leader.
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
	subjects []string // whoever may describe one of them may have it
	until    time.Time
}

func (k cacheKey) weigh(e cached) int {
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

// put takes the zero value to forget an entry. Any others make room.
func (c *cache) put(key cacheKey, e cached, bytesMax int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.bytes += key.weigh(e) - key.weigh(c.entries[key])
	delete(c.entries, key)
	for other, old := range c.entries {
		if c.bytes <= bytesMax {
			break
		}
		c.bytes -= other.weigh(old)
		delete(c.entries, other)
	}
	if c.entries == nil {
		c.entries = map[cacheKey]cached{}
	}
	if e.body != nil {
		c.entries[key] = e
	}
}

// expire has every entry asked for again.
func (c *cache) expire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key, e := range c.entries {
		e.until = time.Time{}
		c.entries[key] = e
	}
}

func (s *Service) cacheRoom() int {
	if s.o.Registrar.Term().Leader == s.o.Self {
		return leaderBytesMax
	}
	return cacheBytesMax
}

func (s *Service) answerForID(ctx context.Context, call schema.Call) schema.Answer {
	key := cacheKey{call.Target, call.TakesGUID}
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
	a := s.admit(ctx, call, s.pursue)
	switch {
	case a.Subject != "":
		if !slices.Contains(e.subjects, a.Subject) && len(e.subjects) < subjectsMax {
			e.subjects = append(slices.Clip(e.subjects), a.Subject)
		}
		s.cache.put(key, cached{a.Body, e.subjects, now.Add(cacheFor)}, s.cacheRoom())
	case isKept && a.Status == http.StatusServiceUnavailable:
		s.cache.put(key, cached{e.body, e.subjects, now.Add(renewPause)}, cacheBytesMax)
		return kept
	case isKept:
		s.cache.put(key, cached{}, cacheBytesMax)
	}
	return a
}
