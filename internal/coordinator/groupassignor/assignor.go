package groupassignor

// These are the assignor names that clients can set in group.remote.assignor.
const (
	NameUniform = "uniform"
	NameRange   = "range"
)

// NameSticky is Kafka's name for the assignor of streams groups. No consumer group can have it.
const NameSticky = "sticky"

// Topic describes a topic that at least one member subscribes to.
type Topic struct {
	Partitions int
	// Racks lists the racks of each partition's replicas, indexed by partition. Racks may be nil.
	Racks [][]string
}

// Partition identifies a partition by the topic's index in Group.Topics and by the partition number.
type Partition struct {
	Topic, Index int32
}

// Member describes one group member in the input of an assignor.
type Member struct {
	ID       string
	Instance string // group.instance.id; empty unless the member is static
	Rack     string
	// Topics lists the member's subscribed topics as indexes into Group.Topics, in ascending order.
	Topics []int32
	// Owned lists the partitions that the member currently reads. Assignors ignore partitions that do not exist or
	// that belong to a topic to which the member does not subscribe.
	Owned []Partition
	// Promised lists the partitions that the previous target assignment gave the member and that the member does
	// not own yet.
	Promised []Partition
}

// Group is the input of an assignor. Ties are broken by the order of Topics and Members.
type Group struct {
	Topics  []Topic
	Members []Member
}

// Assign runs the assignor called `name` and returns each member's partitions, in the order of g.Members. Every
// name other than NameRange selects the uniform assignor.
func Assign(name string, g Group) [][]Partition {
	if name == NameRange {
		return assignRange(g)
	}
	return assignUniform(g)
}
