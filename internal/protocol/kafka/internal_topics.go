package kafka

import "slices"

// The internal topics in which coordinators store their state. Clients cannot produce to these topics.
const (
	OffsetsTopic      = "__consumer_offsets"
	TransactionsTopic = "__transaction_state"
	SchemasTopic      = "__schemas"
)

// InternalTopics returns the names of all internal topics. Their settings are in internal_topics.go of package
// controller.
func InternalTopics() []string { return []string{OffsetsTopic, TransactionsTopic, SchemasTopic} }

// IsInternalTopic reports whether `name` is the name of an internal topic. Code that has a metadata image should
// call Image.IsInternal instead.
func IsInternalTopic(name string) bool { return slices.Contains(InternalTopics(), name) }
