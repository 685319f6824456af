package sharegroup

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/groupconsumer"
	"holdfast/internal/protocol/kafka"
)

// Table holds the share groups of one partition of __consumer_offsets. The zero value is an empty table.
type Table struct {
	groups map[string]*group
	weight Weight
	due    kafka.Timestamp // due is when Tick next has work, or 0 if it has none.
	// topicAdded is true if, since the last call of TakeTopicAdded, a group has gained a topic or a member has
	// changed its subscription.
	topicAdded bool
	orphaned   []stateKey // orphaned are the states of purged topics, which Tick will remove.
}

// Weight is the memory used by members and by share-partition states, in bytes.
type Weight struct{ Members, States int64 }

// The maximum memory in bytes that one group, member, topic or state uses, not counting its strings.
const (
	groupWeight  = 1024
	memberWeight = 512
	topicWeight  = 128
	stateWeight  = 256
)

type group struct {
	name    string
	epoch   int32 // epoch is the highest epoch that any member has been given.
	members map[string]*member
	topics  map[string]topicSize // topics holds the id and partition count that each topic had when the group began to read it.
	states  map[kafka.TopicIDPartition]*state
	// firstAt and activeAt are the times of the oldest and the newest record that is not a state, by the wall clock. See
	// Table.apply.
	firstAt, activeAt kafka.Timestamp
}

// topicSize is a topic id with the topic's partition count. In group.topics, the zero value means that every
// partition is read from its log start offset: the topic did not exist yet, or the group may have been copied from
// another cluster.
type topicSize struct {
	id         kafka.TopicID
	partitions int
}

// Step holds the inputs and collects the outputs of one call into a Table. Of the embedded settings, only MaxSize
// and EpochFloor apply to share groups. The embedded memory budget is for members, and FreeStateBytes is the budget
// for states.
type Step struct {
	groupconsumer.Step
	FreeStateBytes int64
	Removed        []Removed
	// IsMirror reports whether a topic is still being mirrored from another cluster. If the function is nil, no
	// topic is.
	IsMirror func(kafka.TopicID) bool
}

// Removed describes a share-partition state that was reset or deleted, with its previous start offset.
type Removed struct {
	Group string
	kafka.TopicIDPartition
	Start kafka.Offset
	Cause Cause
}

// Cause is the reason why a share-partition state was reset or deleted.
type Cause uint8

// The reasons for replacing or deleting a share-partition state.
const (
	WasReset Cause = iota
	StatesDeleted
	GroupDeleted
	TopicDeleted
)

// Refusal is an error code with a message for the client.
type Refusal = groupconsumer.Refusal

// exceedsMemory reports whether the additional memory `more` would exceed the remaining budget, and notes that in
// the Step.
func (s *Step) exceedsMemory(more Weight) bool {
	over := more.Members > max(0, s.FreeMemory) || more.States > max(0, s.FreeStateBytes)
	s.HitMemoryLimit = s.HitMemoryLimit || over
	return over
}

// isFull reports whether the batch may lack room for another tombstone, or for an empty state together with its
// topic record.
func (s *Step) isFull() bool { return s.Room < 2*math.MaxInt16+1024 }

// write adds a record to the step's batch, and applies it to the table in the same way as a replay.
func (t *Table) write(s *Step, r entry) {
	before := t.weight
	t.apply(r, s.Seq, s.Wall)
	s.FreeMemory -= t.weight.Members - before.Members
	s.FreeStateBytes -= t.weight.States - before.States
	s.Write(effect.Record{Key: r.key(), Value: r.value()})
}

// apply applies a record that was written at the time `written`. A state is no sign of activity, because partition
// leaders also store states for groups without members, for example after an election.
func (t *Table) apply(r entry, seq effect.Seq, written kafka.Timestamp) {
	r.apply(t, seq)
	var name string
	switch r := r.(type) {
	case groupEntry:
		name = r.name
	case memberEntry:
		name = r.group
	case topicEntry:
		name = r.group
	default:
		return
	}
	if g := t.groups[name]; g != nil {
		g.firstAt = min(cmp.Or(g.firstAt, written), written)
		g.activeAt = max(g.activeAt, written)
	}
}

// Has reports whether a share group with the given name exists.
func (t *Table) Has(name string) bool { return t.groups[name] != nil }

// Weight returns the memory that the table uses.
func (t *Table) Weight() Weight { return t.weight }

// getOrCreate returns the named group, and creates it if it does not exist.
func (t *Table) getOrCreate(name string) *group {
	if g := t.groups[name]; g != nil {
		return g
	}
	if t.groups == nil {
		t.groups = map[string]*group{}
	}
	g := &group{name: name, members: map[string]*member{}, topics: map[string]topicSize{}, states: map[kafka.TopicIDPartition]*state{}}
	t.groups[name] = g
	t.weight.States += groupWeight + int64(len(name))
	return g
}

// removeIfEmpty removes a group from memory if none of its records is left.
func (t *Table) removeIfEmpty(g *group) {
	if g.epoch == 0 && len(g.members)+len(g.topics)+len(g.states) == 0 {
		delete(t.groups, g.name)
		t.weight.States -= groupWeight + int64(len(g.name))
	}
}

func (t *Table) sorted() []*group {
	return slices.SortedFunc(maps.Values(t.groups), func(a, b *group) int { return cmp.Compare(a.name, b.name) })
}

func (g *group) partitions() []kafka.TopicIDPartition {
	return slices.SortedFunc(maps.Keys(g.states), func(a, b kafka.TopicIDPartition) int {
		return cmp.Or(slices.Compare(a.TopicID[:], b.TopicID[:]), cmp.Compare(a.Partition, b.Partition))
	})
}

// reads reports whether the topic is among the group's topics. A subscription or an offset reset adds a topic, and
// deleting its offsets removes it.
func (g *group) reads(topic string) bool {
	_, known := g.topics[topic]
	return known
}
