package meta

import "holdfast/internal/protocol/kafka"

// IsInternal reports whether the name is that of an internal topic. Below LevelSchemas, __schemas counts as a
// client's topic, so that an external schema registry that uses it keeps working.
func (i *Image) IsInternal(name string) bool {
	return kafka.IsInternalTopic(name) && (name != kafka.SchemasTopic || i.FeatureLevel() >= LevelSchemas)
}

// InternalTopic returns an internal topic for a coordinator to load, or nil if it does not exist. It also returns
// nil for a __schemas topic that belongs to a client.
func (i *Image) InternalTopic(name string) *Topic {
	if name == kafka.SchemasTopic && !i.IsInternal(name) {
		return nil
	}
	return i.TopicByName(name)
}
