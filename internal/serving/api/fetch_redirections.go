package api

import (
	"sync"
	"time"

	"holdfast/internal/protocol/kafka"
)

const (
	// A consumer is redirected at most redirectionsMax times at one offset within redirectionWindow. A consumer that follows
	// redirections returns to the leader only every few minutes, or if it cannot read from the follower.
	redirectionsMax   = 3
	redirectionWindow = time.Minute
	// redirectedPartitionsMax limits the memory of one connection.
	redirectedPartitionsMax = 256
)

// redirections counts how often a connection's fetches were sent to another replica. It detects clients such as phpkafka,
// which name their rack but ignore the preferred read replica. The zero value is ready to use.
type redirections struct {
	mu     sync.Mutex
	since  time.Time // since is the start of the current window.
	counts map[kafka.TopicIDPartition]redirectionCount
	// isCrowded is true once a partition has found no place in `counts` during the current window.
	isCrowded bool
}

type redirectionCount struct {
	offset kafka.Offset
	times  int
}

// allow reports whether a fetch that arrived at the time `received` may be redirected at an offset that has records, and
// counts the redirection. A refusal lasts until the consumer moves on, because a fetch may read a partition several
// times, and its response may have no room for the records.
func (r *redirections) allow(id kafka.TopicIDPartition, offset kafka.Offset, received time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.counts == nil || received.Sub(r.since) >= redirectionWindow {
		r.since, r.counts, r.isCrowded = received, map[kafka.TopicIDPartition]redirectionCount{}, false
	}
	last, isKnown := r.counts[id]
	switch {
	case isKnown && last.offset == offset && last.times == redirectionsMax:
		return false
	case isKnown && last.offset == offset:
		r.counts[id] = redirectionCount{offset: offset, times: last.times + 1}
	case isKnown && r.isCrowded: // A partition that has moved on leaves its place to another one, so that all are served in turn.
		delete(r.counts, id)
	case isKnown || len(r.counts) < redirectedPartitionsMax:
		r.counts[id] = redirectionCount{offset: offset, times: 1}
	default:
		r.isCrowded = true
	}
	return true
}
