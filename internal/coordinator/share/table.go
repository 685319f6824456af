package share

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"holdfast/internal/coordinator/consumer"
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
)

// Table is the share groups of one partition of __consumer_offsets. The zero value is empty.
type Table struct {
	groups map[string]*group
	weight Weight
	due    kafka.Timestamp // no session ends before; 0: there is none
	grown  bool            // a group has got a topic since TakeGrown
	doomed []stateKey      // whose topics are gone
}

// Weight is bytes of memory.
type Weight struct{ Members, States int64 }

// What one of a kind takes at most besides its strings.
const (
	groupWeight  = 1024
	memberWeight = 512
	topicWeight  = 128
	stateWeight  = 256
)

type group struct {
	name    string
	epoch   int32 // the highest that a member has got
	members map[string]*member
	topics  map[string]extent // as they were when it began to read them
	states  map[kafka.TopicIDPartition]*state
}

// extent is a topic and how many partitions it has. It is zero for a topic that does not exist.
type extent struct {
	id         kafka.TopicID
	partitions int
}

// Step is one call: what surrounds it, and what it leaves. Of the settings only MaxSize and EpochFloor count. Spare is for members.
type Step struct {
	consumer.Step
	SpareStates int64
	Removed     []Removed
	// IsMirror reports whether a link still copies a topic. Nil: none does.
	IsMirror func(kafka.TopicID) bool
}

// Removed is a state that is replaced or deleted.
type Removed struct {
	Group string
	kafka.TopicIDPartition
	Start kafka.Offset
	Cause Cause
}

// Cause is why.
type Cause uint8

// The causes.
const (
	WasReset Cause = iota
	StatesDeleted
	GroupDeleted
	TopicDeleted
)

// Refusal is the error that a client gets.
type Refusal = consumer.Refusal

// crowds reports whether so much more memory is too much.
func (s *Step) crowds(more Weight) bool {
	over := more.Members > max(0, s.Spare) || more.States > max(0, s.SpareStates)
	s.Crowded = s.Crowded || over
	return over
}

// isFull reports whether the batch may have no room for another tombstone, or a state without runs and its topic.
func (s *Step) isFull() bool { return s.Room < 2*math.MaxInt16+1024 }

// write makes a record, and applies it as a replay would.
func (t *Table) write(s *Step, r entry) {
	before := t.weight
	r.apply(t, s.Seq)
	s.Spare -= t.weight.Members - before.Members
	s.SpareStates -= t.weight.States - before.States
	s.Write(effect.Record{Key: r.key(), Value: r.value()})
}

// Has reports whether a share group has that name.
func (t *Table) Has(name string) bool { return t.groups[name] != nil }

// Weight is what the table holds.
func (t *Table) Weight() Weight { return t.weight }

// make returns the group, which exists from now on.
func (t *Table) make(name string) *group {
	if g := t.groups[name]; g != nil {
		return g
	}
	if t.groups == nil {
		t.groups = map[string]*group{}
	}
	g := &group{name: name, members: map[string]*member{}, topics: map[string]extent{}, states: map[kafka.TopicIDPartition]*state{}}
	t.groups[name] = g
	t.weight.States += groupWeight + int64(len(name))
	return g
}

// settle drops a group of which no record is left.
func (t *Table) settle(g *group) {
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

// reads reports whether the group has subscribed to a topic, or was set in it, and has not been told to forget it.
func (g *group) reads(topic string) bool {
	_, known := g.topics[topic]
	return known
}
