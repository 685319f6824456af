package controller

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

// Command asks for a change of the metadata. It is one of the types below, by
// value.
type Command interface {
	decide(d *decision) (Reply, error)
}

// Default in counts of NewTopic asks for the cluster's default.
const Default = -1

// CreateTopics makes topics. Each is decided by itself, in order.
type CreateTopics struct {
	Topics       []NewTopic `json:"Topics"`
	ValidateOnly bool       `json:"ValidateOnly"`
	// Own says that a broker wants the topics for itself: they may have reserved names.
	Own bool `json:"Own,omitzero"`
}

// NewTopic is a topic to be made. With Assignments, Partitions and
// ReplicationFactor must be Default.
type NewTopic struct {
	Name              string       `json:"Name"`
	Partitions        int          `json:"Partitions"`
	ReplicationFactor int          `json:"ReplicationFactor"`
	Assignments       []Assignment `json:"Assignments"`
	Configs           []Setting    `json:"Configs"`
}

// Assignment places one partition. The first broker is the preferred leader.
type Assignment struct {
	Partition kafka.PartitionIndex `json:"Partition"`
	Brokers   []kafka.BrokerID     `json:"Brokers"`
}

// Setting is a name with a value; a nil Value is what a client sent as null.
type Setting struct {
	Key   string  `json:"Key"`
	Value *string `json:"Value"`
}

// DeleteTopics takes topics from clients. They are kept for topic.delete.retention.ms, see UndeleteTopic.
type DeleteTopics struct {
	Topics []TopicRef      `json:"Topics"`
	By     kafka.Principal `json:"By,omitzero"` // see WithPrincipal
	// Now keeps nothing. At is the cluster's time; 0: the controller's own.
	Now bool            `json:"Now,omitzero"`
	At  kafka.Timestamp `json:"At,omitzero"`
}

// TopicRef names a topic by its name or by its id, and not by both.
type TopicRef struct {
	Name string        `json:"Name"`
	ID   kafka.TopicID `json:"ID"`
}

// CreatePartitions gives topics more partitions.
type CreatePartitions struct {
	Topics       []MorePartitions `json:"Topics"`
	ValidateOnly bool             `json:"ValidateOnly"`
}

// MorePartitions raises the number of a topic's partitions to Count.
type MorePartitions struct {
	Topic string `json:"Topic"`
	Count int    `json:"Count"`
	// Assignments place the new partitions in order; nil leaves it to us.
	Assignments [][]kafka.BrokerID `json:"Assignments"`
}

// AlterConfigs changes settings of topics, brokers and the cluster. Each resource
// is decided by itself: all of its changes or none.
type AlterConfigs struct {
	Resources []ResourceChange `json:"Resources"`
	// Replace marks the older AlterConfigs request, whose changes are all Set. It removes the other settings of a topic or a
	// group, but none of the cluster or of a broker.
	Replace      bool            `json:"Replace"`
	ValidateOnly bool            `json:"ValidateOnly"`
	By           kafka.Principal `json:"By,omitzero"` // see WithPrincipal
	// At is the cluster time. If it is 0, the controller uses its own clock.
	At kafka.Timestamp `json:"At,omitzero"`
}

// ResourceChange lists the changes of one resource.
type ResourceChange struct {
	Resource meta.Resource  `json:"Resource"`
	Changes  []ConfigChange `json:"Changes"`
	// RemoveNow makes the removal of a topic setting take effect at once, even if records expire without it.
	RemoveNow bool `json:"RemoveNow,omitzero"`
}

// ConfigOp is what to do with a setting. The numbers are the protocol's.
type ConfigOp int8

// The operations.
const (
	ConfigSet      ConfigOp = 0
	ConfigDelete   ConfigOp = 1
	ConfigAppend   ConfigOp = 2 // to a list
	ConfigSubtract ConfigOp = 3 // from a list
)

// ConfigChange is one change of one setting.
type ConfigChange struct {
	Key   string   `json:"Key"`
	Op    ConfigOp `json:"Op"`
	Value *string  `json:"Value"`
}

// AllocateProducerIDs hands the broker's incarnation a block of producer ids.
type AllocateProducerIDs struct {
	Broker kafka.BrokerID    `json:"Broker"`
	Epoch  kafka.BrokerEpoch `json:"Epoch"`
}

// Reply is the answer to a command. It is given when the records are applied.
type Reply struct {
	// Offset is the metadata offset that has to be applied somewhere before what
	// the reply says can be seen there.
	Offset      kafka.Offset      `json:"Offset"`
	Topics      []TopicResult     `json:"Topics"`      // of topic commands, in the order of the command
	Configs     []ConfigResult    `json:"Configs"`     // of AlterConfigs, in the order of the command
	ProducerIDs ProducerIDBlock   `json:"ProducerIDs"` // of AllocateProducerIDs
	BrokerEpoch kafka.BrokerEpoch `json:"BrokerEpoch"` // of RegisterBroker
	Heartbeat   HeartbeatResult   `json:"Heartbeat"`   // of Heartbeat
	ISR         []ISRResult       `json:"ISR"`         // of AlterISR, in the order of the command
	// Partitions are the outcomes of the commands that elect, move and recover
	// partitions: in the order of the command, or of topic names and indexes where
	// the command names none. There, only partitions with something to do appear.
	Partitions []PartitionResult `json:"Partitions"`
	ACLs       []ACLResult       `json:"ACLs,omitzero"` // of the rules that AlterACLs adds, in the order of the command
	// RemovedACLs are what AlterACLs removed. MoreACLs: its filters choose others, too, and the
	// command has to be given again.
	RemovedACLs []access.Rule `json:"RemovedACLs,omitzero"`
	MoreACLs    bool          `json:"MoreACLs,omitzero"`
	Users       []UserResult  `json:"Users,omitzero"`  // of AlterCredentials, in the order in which it first names them
	Quotas      []QuotaResult `json:"Quotas,omitzero"` // of AlterQuotas, in the order of the command

	Restore int64 `json:"Restore,omitzero"` // of BeginRestore: its number

	Confirmed *Confirmation `json:"Confirmed,omitzero"` // of Confirm, see Reply.Confirmation
}

// TopicResult is the outcome for one topic. Code is ErrNone where it was done, or
// would have been.
type TopicResult struct {
	Name              string            `json:"Name"`
	ID                kafka.TopicID     `json:"ID"` // zero where there is none, or only validated
	Code              kafka.ErrorCode   `json:"Code"`
	Message           string            `json:"Message"`
	Warning           string            `json:"Warning"` // where it was done: what the operator should know; usually empty
	Partitions        int               `json:"Partitions"`
	ReplicationFactor int               `json:"ReplicationFactor"`
	Configs           map[string]string `json:"Configs"` // of a new topic: what was set
}

// ConfigResult is the outcome for one resource.
type ConfigResult struct {
	Resource meta.Resource   `json:"Resource"`
	Code     kafka.ErrorCode `json:"Code"`
	Message  string          `json:"Message"`
	Warning  string          `json:"Warning"` // where it was done: what the operator should know; usually empty
}

// ProducerIDBlock is the half-open range [First, First+Count).
type ProducerIDBlock struct {
	First kafka.ProducerID `json:"First"`
	Count int              `json:"Count"`
}

// At returns the reply of a decision whose records are the entry at offset.
func (r Reply) At(offset kafka.Offset) Reply {
	r.Offset = offset
	if r.BrokerEpoch == meta.EpochOfEntry {
		r.BrokerEpoch = kafka.BrokerEpoch(offset)
	}
	return r
}
