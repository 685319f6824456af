package assignor

// The names of the assignors.
const (
	NameUniform = "uniform"
	NameRange   = "range"
)

// Topic is a topic that somebody subscribes to.
type Topic struct {
	Partitions int
	// Racks has, for each partition, the racks of its replicas. It may be nil.
	Racks [][]string
}

// Partition is a partition of the topic at that place in Group.Topics.
type Partition struct {
	Topic, Index int32
}

// Member is a member as an assignor sees it.
type Member struct {
	ID       string
	Instance string // of a static member
	Rack     string
	// Topics are places in Group.Topics, ascending.
	Topics []int32
	// Holds are the partitions that it reads now. Those that do not exist, or are not of its topics, count for nothing.
	Holds []Partition
	// Promised are partitions that the last result gave it and that it has not got yet.
	Promised []Partition
}

// Group is what an assignor decides on. The order of topics and members breaks ties.
type Group struct {
	Topics  []Topic
	Members []Member
}

// Assign returns the partitions of each member, in the order of g.Members. Any name but NameRange means NameUniform.
func Assign(name string, g Group) [][]Partition {
	if name == NameRange {
		return assignRange(g)
	}
	return assignUniform(g)
}
