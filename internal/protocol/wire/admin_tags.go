package wire

// The operations that an operator can request with the tagged field Intent of an AlterPartitionAssignments request
// that has no topics. The response echoes the field. A broker that does not support the field responds without it,
// and has done nothing.
const (
	IntentCancelDrain  int8 = 1 // IntentCancelDrain cancels the drain or decommission of the listed Brokers.
	IntentDrain        int8 = 2
	IntentDecommission int8 = 3 // IntentDecommission decommissions the listed Brokers.
	IntentBalance      int8 = 4
	IntentStopBalance  int8 = 5
	IntentDemote       int8 = 6 // IntentDemote demotes one broker, given in Brokers.
	IntentPromote      int8 = 7
	// IntentAllowLoss is the only intent that is sent together with topics. It allows their reassignments to remove
	// the last intact replica of some records.
	IntentAllowLoss int8 = 8
)

// The values of the tagged field Removal in a DeleteTopics request. Without the field, deleted topics are kept for
// topic.delete.retention.ms and can be undeleted.
const (
	RemovalNow   int8 = 1 // RemovalNow deletes the topics without keeping them for an undelete.
	RemovalPurge int8 = 2 // RemovalPurge permanently removes topics that are already deleted. The request names them by id.
)

// The tag numbers of Holdfast's fields in Kafka's admin requests, for programs that use another Kafka protocol
// library.
const (
	IntentTag  = 110 // IntentTag is a field of both the AlterPartitionAssignments request and its response.
	BrokersTag = 111
	RemovalTag = 110 // RemovalTag is a field of the DeleteTopics request.
	// RemoveNowTag is a field of a resource in IncrementalAlterConfigs. With it, no removed setting stays in force.
	RemoveNowTag = 110
	// UndeleteTag is a field of a topic in CreateTopics. It holds the id of a deleted topic to restore under this
	// name.
	UndeleteTag      = 110
	UndeleteForceTag = 111
)
