package broker

import (
	"maps"
	"slices"
	"sync"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// InvalidSettings caches the topic settings that cannot be applied as written, so that a health check need not
// resolve the settings of every topic.
type InvalidSettings struct {
	mu      sync.Mutex
	byTopic map[kafka.TopicID][]config.InvalidSetting
}

// note replaces the list of a topic's invalid settings. It reports whether the new list is non-empty and differs
// from the previous list.
func (d *InvalidSettings) note(id kafka.TopicID, invalid []config.InvalidSetting) (news bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(invalid) == 0 {
		delete(d.byTopic, id)
		return false
	}
	if d.byTopic == nil {
		d.byTopic = map[kafka.TopicID][]config.InvalidSetting{}
	}
	news = !slices.EqualFunc(d.byTopic[id], invalid, func(x, y config.InvalidSetting) bool { return *x.Err == *y.Err })
	d.byTopic[id] = invalid
	return news
}

// All returns the invalid settings by topic.
func (d *InvalidSettings) All() map[kafka.TopicID][]config.InvalidSetting {
	d.mu.Lock()
	defer d.mu.Unlock()
	return maps.Clone(d.byTopic)
}
