package share

import (
	"bytes"
	"maps"
	"slices"

	"holdfast/internal/coordinator/queue"
	"holdfast/internal/protocol/kafka"
)

// Position is where a share-partition starts, in a leader epoch of its partition.
type Position struct {
	kafka.TopicIDPartition
	Start kafka.Offset
	Epoch kafka.LeaderEpoch
}

// Target is where a reset puts a share-partition.
type Target struct {
	Position
	// LogStart is that of the partition, or 0 if it is not known. What the group has lost below it stays counted.
	LogStart kafka.Offset
	// Copied: it is another cluster's. A standby sets those every few seconds, so they leave no trace where no worker has been.
	Copied bool
	// Measured is what the leader has made of the state. Only the leader knows which of the deleted offsets had no job.
	Measured Measured
}

// Measured is how many records have expired by a stored state.
type Measured struct {
	Stored  []byte // nil: it is not known
	Expired int64
}

// A change that needs more than one batch is done in steps. Clients come again after this code.
const comeAgain = kafka.ErrCoordinatorLoadInProgress

// idle finds a group that may be changed. The code is ErrNone with it.
func (t *Table) idle(name string) (*group, kafka.ErrorCode) {
	switch g := t.groups[name]; {
	case g == nil:
		return nil, kafka.ErrGroupIDNotFound
	case len(g.members) > 0:
		return nil, kafka.ErrNonEmptyGroup
	default:
		return g, kafka.ErrNone
	}
}

// Reset makes every record from a position on unfinished, and all before it finished. The counters stay. It creates the
// group and the states that do not exist. Beside members it only takes copied offsets, in partitions that have no state yet.
func (t *Table) Reset(s *Step, name string, to []Target) kafka.ErrorCode {
	disturbs := func(p Target) bool { return !p.Copied || t.state(stateKey{name, p.TopicIDPartition}) != nil }
	if _, code := t.idle(name); code == kafka.ErrNonEmptyGroup && (len(to) == 0 || slices.ContainsFunc(to, disturbs)) {
		return code
	}
	more := Weight{}
	for _, p := range to {
		if t.state(stateKey{name, p.TopicIDPartition}) == nil {
			more.States += stateWeight
		}
	}
	if s.crowds(more) {
		return kafka.ErrGroupMaxSizeReached
	}
	for _, p := range to {
		if s.isFull() {
			return comeAgain
		}
		t.reset(s, stateKey{name, p.TopicIDPartition}, p)
		t.noteTopic(s, name, p)
	}
	return kafka.ErrNone
}

// noteTopic has the group read the topic of a reset. The other partitions of a copied one begin at their starts: the source may
// have added them, and a copy only ever raises offsets.
func (t *Table) noteTopic(s *Step, name string, p Target) {
	topic := s.Metadata.Name(p.TopicID)
	if topic == "" || t.groups[name].reads(topic) {
		return
	}
	var first extent
	if !p.Copied {
		first.id, first.partitions = s.Metadata.Topic(topic)
	}
	t.write(s, topicEntry{name, topic, &first})
}

func (t *Table) reset(s *Step, key stateKey, to Target) {
	next, old := queue.Stored{Epoch: to.Epoch, Next: max(to.Start, to.LogStart)}, t.state(key)
	if !old.hasBegun() {
		t.write(s, stateEntry{key, &state{fence: kafka.NoLeaderEpoch, stored: next.Encode()}})
		return
	}
	was := old.decoded()
	trimmed := queue.Restore(was, was.Next, queue.Moment{})
	trimmed.Trim(to.LogStart, 0)
	next.Counters = trimmed.Figures(0).Counters
	if bytes.Equal(old.stored, to.Measured.Stored) {
		next.Expired = max(was.Expired, min(next.Expired, to.Measured.Expired))
	}
	if old.token == 0 && bytes.Equal(old.stored, next.Encode()) {
		return
	}
	if old.token != 0 || !to.Copied {
		s.Removed = append(s.Removed, Removed{key.group, key.id, was.Start(), WasReset})
	}
	t.write(s, stateEntry{key, &state{fence: old.fence, stored: next.Encode()}})
}

// DeleteStates makes a group forget topics, as if it had never subscribed to them.
func (t *Table) DeleteStates(s *Step, name string, topics map[kafka.TopicID]string) kafka.ErrorCode {
	g, code := t.idle(name)
	if g == nil {
		return code
	}
	if g.epoch == 0 { // it was made by a reset, and would go with its last state
		t.write(s, groupEntry{name, s.EpochFloor + 1})
	}
	ids := slices.DeleteFunc(g.partitions(), func(id kafka.TopicIDPartition) bool { return topics[id.TopicID] == "" })
	return t.forget(s, g, ids, slices.Sorted(maps.Values(topics)), StatesDeleted)
}

// Delete removes a group.
func (t *Table) Delete(s *Step, name string) kafka.ErrorCode {
	g, code := t.idle(name)
	if g == nil {
		return code
	}
	if code = t.forget(s, g, g.partitions(), slices.Sorted(maps.Keys(g.topics)), GroupDeleted); code == kafka.ErrNone {
		t.write(s, groupEntry{name: name})
	}
	return code
}

// forget leaves room for one more tombstone.
func (t *Table) forget(s *Step, g *group, ids []kafka.TopicIDPartition, topics []string, cause Cause) kafka.ErrorCode {
	for _, id := range ids {
		if t.remove(s, stateKey{g.name, id}, cause); s.isFull() {
			return comeAgain
		}
	}
	for _, topic := range topics {
		if _, known := g.topics[topic]; known {
			t.write(s, topicEntry{group: g.name, topic: topic})
		}
		if s.isFull() {
			return comeAgain
		}
	}
	return kafka.ErrNone
}

func (t *Table) remove(s *Step, key stateKey, cause Cause) {
	old := t.state(key)
	if old.hasBegun() {
		was := old.decoded()
		s.Removed = append(s.Removed, Removed{key.group, key.id, was.Start(), cause})
	}
	if old != nil {
		t.write(s, stateEntry{stateKey: key})
	}
}

// TopicsGone has the next ticks remove the states of topics that are purged.
func (t *Table) TopicsGone(now kafka.Timestamp, isGone func(kafka.TopicID) bool) {
	t.doomed = nil
	for _, g := range t.sorted() {
		for _, id := range g.partitions() {
			if isGone(id.TopicID) {
				t.doomed, t.due = append(t.doomed, stateKey{g.name, id}), now
			}
		}
	}
}

func (t *Table) removeDoomed(s *Step) {
	for len(t.doomed) > 0 && s.Writable && !s.isFull() {
		t.remove(s, t.doomed[0], TopicDeleted)
		t.doomed = t.doomed[1:]
	}
}
