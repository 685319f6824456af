package kafka

import "slices"

// The topics in which coordinators keep their state. No client writes to them.
const (
	OffsetsTopic      = "__consumer_offsets"
	TransactionsTopic = "__transaction_state"
	SchemasTopic      = "__schemas"
)

// InternalTopics lists them. Package controller has their settings, in internal_topics.go.
func InternalTopics() []string { return []string{OffsetsTopic, TransactionsTopic, SchemasTopic} }

// IsInternalTopic reports whether a topic is one of them, by its name. Where there is metadata, ask Image.IsInternal.
func IsInternalTopic(name string) bool { return slices.Contains(InternalTopics(), name) }
