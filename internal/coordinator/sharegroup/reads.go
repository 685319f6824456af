package sharegroup

import (
	"iter"
	"maps"
	"slices"

	"holdfast/internal/coordinator/groupconsumer"
	"holdfast/internal/coordinator/groupseries"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Kind is the group type and the protocol type that ListGroups reports for a share group.
const Kind = "share"

func (g *group) stateName() string {
	if len(g.members) == 0 {
		return "Empty"
	}
	return "Stable"
}

// Summary describes a share group in a ListGroups response.
type Summary struct {
	Group, State string
	Members      int
}

// Summaries returns a summary of every share group, sorted by name.
func (t *Table) Summaries() (list []Summary) {
	for _, g := range t.sorted() {
		list = append(list, Summary{g.name, g.stateName(), len(g.members)})
	}
	return list
}

// Activity calls `yield` for each share group, in no order, until it returns false. It does not set IsNamed.
func (t *Table) Activity(yield func(groupseries.Group) bool) {
	for name, g := range t.groups {
		size := groupseries.Size{Topics: len(g.topics)}
		if !yield(groupseries.Group{Name: name, Members: len(g.members), ActiveAt: g.activeAt, FirstAt: g.firstAt,
			HadMembers: true, Size: size}) {
			return
		}
	}
}

// Describe returns the ShareGroupDescribe result for one group, which must exist.
func (t *Table) Describe(metadata groupconsumer.Metadata, name string) wire.ShareGroupDescribeResponseGroup {
	g := t.groups[name]
	out := wire.NewShareGroupDescribeResponseGroup()
	out.GroupID, out.GroupState, out.GroupEpoch, out.AssignmentEpoch, out.Assignor = name, g.stateName(), g.epoch, g.epoch, "simple"
	for _, id := range slices.Sorted(maps.Keys(g.members)) {
		m := g.members[id]
		one := wire.ShareGroupDescribeResponseGroupMember{MemberID: id, MemberEpoch: m.epoch, ClientID: m.ClientID, ClientHost: m.Host,
			SubscribedTopicNames: m.topics}
		if m.rack != "" {
			one.RackID = new(m.rack)
		}
		for _, x := range m.assigned {
			if topic := metadata.Name(x.id); topic != "" {
				one.Assignment.TopicPartitions = append(one.Assignment.TopicPartitions,
					wire.ShareGroupDescribeResponseGroupMemberAssignmentTopicPartition{TopicID: x.id, Topic: topic,
						Partitions: x.numbers()})
			}
		}
		out.Members = append(out.Members, one)
	}
	return out
}

// State is the stored state of one share-partition, as the coordinator returns it to callers.
type State struct {
	Group string
	StartOffset
	Token  int64
	Stored []byte // Stored is an encoded sharepartition.Stored. Callers must not modify it.
}

// IsInitialized reports whether the share-partition has a stored state. It is false for the entries that
// Uninitialized returns.
func (s *State) IsInitialized() bool { return len(s.Stored) > 0 }

// State returns the stored state of one share-partition of the group `name`, and whether there is one.
func (t *Table) State(name string, id kafka.TopicIDPartition) (State, bool) {
	x := t.state(stateKey{name, id})
	if !x.isInitialized() {
		return State{}, false
	}
	s := x.decoded()
	return State{Group: name, StartOffset: StartOffset{TopicIDPartition: id, Start: s.Start(), Epoch: s.Epoch},
		Token: x.token, Stored: x.stored}, true
}

// States returns the stored states of all share-partitions of a group, including those of deleted topics.
func (t *Table) States(name string) (list []State) {
	if g := t.groups[name]; g != nil {
		for _, id := range g.partitions() {
			if x, found := t.State(name, id); found {
				list = append(list, x)
			}
		}
	}
	return list
}

// Partitions iterates over the group name and partition of every share-partition, without decoding any state.
func (t *Table) Partitions() iter.Seq2[string, kafka.TopicIDPartition] {
	return func(yield func(string, kafka.TopicIDPartition) bool) {
		for name, g := range t.groups {
			for id := range g.states {
				if !yield(name, id) {
					return
				}
			}
		}
	}
}

// AllStates returns the stored share-partition states of all groups.
func (t *Table) AllStates() (list []State) {
	for _, g := range t.sorted() {
		list = append(list, t.States(g.name)...)
	}
	return list
}

// Uninitialized returns the partitions of the groups' topics that have no state yet. Until a state is created,
// their records are in no lag figure, and the "latest" offset keeps moving. A mirror topic that the group has not
// started to use is left out: its offsets are still to be copied, and records that the source has deleted would
// count as expired.
func (t *Table) Uninitialized(metadata groupconsumer.Metadata, isMirror func(kafka.TopicID) bool) (list []State) {
	for _, g := range t.sorted() {
		list = append(list, t.UninitializedOf(metadata, isMirror, g.name)...)
	}
	return list
}

// UninitializedOf returns the partitions of one group's topics that have no state yet. See Uninitialized.
func (t *Table) UninitializedOf(metadata groupconsumer.Metadata, isMirror func(kafka.TopicID) bool, name string) (list []State) {
	g := t.groups[name]
	if g == nil {
		return nil
	}
	for _, topic := range slices.Sorted(maps.Keys(g.topics)) {
		id, partitions := metadata.Topic(topic)
		if g.topics[topic].id != id && isMirror(id) && !g.usesTopic(topic, topicSize{id, partitions}) {
			continue
		}
		for p := range kafka.PartitionIndex(partitions) {
			if at := (kafka.TopicIDPartition{TopicID: id, Partition: p}); !g.states[at].isInitialized() {
				list = append(list, State{Group: g.name, StartOffset: StartOffset{TopicIDPartition: at}})
			}
		}
	}
	return list
}

// TakeTopicAdded reports whether, since the last call, any group has gained a topic or any member has changed its
// subscription.
func (t *Table) TakeTopicAdded() bool {
	grown := t.topicAdded
	t.topicAdded = false
	return grown
}
