package wire

// What an operator can ask for in the tag Intent of an AlterPartitionAssignments request without topics. The response
// repeats the tag: a broker that does not know it answers without, and has done nothing.
const (
	IntentStay        int8 = 1 // takes a drain or a decommission of Brokers back
	IntentDrain       int8 = 2
	IntentLeave       int8 = 3 // decommissions Brokers
	IntentBalance     int8 = 4
	IntentStopBalance int8 = 5
	IntentDemote      int8 = 6 // one of Brokers
	IntentPromote     int8 = 7
	// IntentGiveUp is the one that comes with topics. Their reassignments may remove the last good copy of some records.
	IntentGiveUp int8 = 8
)

// What the tag Removal of a DeleteTopics request asks for. Without it, the topics are kept for topic.delete.retention.ms.
const (
	RemovalNow   int8 = 1 // keeps nothing
	RemovalPurge int8 = 2 // the ids name deleted topics, which go for good
)

// The numbers of these tagged fields, for programs that use another library than this package.
const (
	IntentTag        = 110 // of AlterPartitionAssignments, request and response
	BrokersTag       = 111
	RemovalTag       = 110 // of DeleteTopics
	UndeleteTag      = 110 // of a topic in CreateTopics: the id of the deleted topic that comes back under this name
	UndeleteForceTag = 111
)
