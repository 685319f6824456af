package broker

import (
	"maps"
	"slices"
	"sync"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// Doubted keeps what is wrong with the settings of topics, so that a health check need not resolve them all.
type Doubted struct {
	mu sync.Mutex
	of map[kafka.TopicID][]config.Doubt
}

// note replaces the doubts of a topic, and reports whether it has some that it had not.
func (d *Doubted) note(id kafka.TopicID, doubts []config.Doubt) (news bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(doubts) == 0 {
		delete(d.of, id)
		return false
	}
	if d.of == nil {
		d.of = map[kafka.TopicID][]config.Doubt{}
	}
	news = !slices.EqualFunc(d.of[id], doubts, func(x, y config.Doubt) bool { return *x.Err == *y.Err })
	d.of[id] = doubts
	return news
}

// All returns the doubts by topic.
func (d *Doubted) All() map[kafka.TopicID][]config.Doubt {
	d.mu.Lock()
	defer d.mu.Unlock()
	return maps.Clone(d.of)
}
