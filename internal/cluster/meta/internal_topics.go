package meta

import "holdfast/internal/protocol/kafka"

// IsInternal is kafka.IsInternalTopic, but for a topic __schemas that a client has made below LevelSchemas. Another registry
// may keep its schemas there, and goes on working.
func (i *Image) IsInternal(name string) bool {
	return kafka.IsInternalTopic(name) && (name != kafka.SchemasTopic || i.FeatureLevel() >= LevelSchemas)
}

// InternalTopic is TopicByName for a coordinator, which must not load such a topic.
func (i *Image) InternalTopic(name string) *Topic {
	if name == kafka.SchemasTopic && !i.IsInternal(name) {
		return nil
	}
	return i.TopicByName(name)
}
