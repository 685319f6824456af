package meta

import (
	"iter"
	"slices"
	"strings"

	"holdfast/internal/config"
	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/kafka"
)

// MinISRKey is the setting of a topic that says how many replicas a write needs.
const MinISRKey = "min.insync.replicas"

// TopicsBelow is how many topics have a replication factor below the given one, and no
// min.insync.replicas of their own.
func (i *Image) TopicsBelow(factor int) (n int) {
	for _, topics := range i.factors[:max(0, min(factor, len(i.factors)))] {
		n += topics
	}
	return n
}

// WithoutSpareCopy goes over the served topics whose first partition needs every one of its replicas for a write, in the
// order of their names. It costs nothing for the others.
func (i *Image) WithoutSpareCopy() iter.Seq[*Topic] {
	return func(yield func(*Topic) bool) {
		for name := range ordered.All(i.tight) {
			if !yield(i.TopicByName(name)) {
				return
			}
		}
	}
}

// Share is what is assigned to a broker.
type Share struct {
	Replicas  int
	Preferred int // partitions of which it is the first replica, without those of deleted topics
}

// ShareOf says that of one broker.
func (i *Image) ShareOf(id kafka.BrokerID) Share { return i.shares[id] }

// ReplicaCount is the number of replicas of all partitions.
func (i *Image) ReplicaCount() (n int) {
	for _, s := range i.shares {
		n += s.Replicas
	}
	return n
}

// Folded is what the names of two topics must not have in common: metrics write both '.' and
// '_' as '_'.
func Folded(name string) string { return strings.ReplaceAll(name, ".", "_") }

// TopicLike returns the topic whose name has the same Folded form, nil when there is none.
func (i *Image) TopicLike(name string) *Topic {
	if other, ok := ordered.Get(i.dotted, Folded(name)); ok {
		return i.TopicByName(other)
	}
	return i.TopicByName(Folded(name))
}

// index brings what the methods above say up to date with the changed topics.
func (a *applier) index() {
	for id, indexes := range a.changed { // each partition counts once
		slices.Sort(indexes)
		a.changed[id] = slices.Compact(indexes)
	}
	a.indexPartitions()
	a.next.factors = slices.Clone(a.next.factors)
	for id, t := range a.topics {
		a.count(a.old.TopicByID(id), -1)
		a.count(t, 1)
	}
	a.indexNames()
	a.indexTight()
	a.indexFates()
}

// indexNames is for TopicLike. One entry may remove a topic and make one with a like name.
func (a *applier) indexNames() {
	names := map[string]string{} // empty: gone
	for name, t := range a.names {
		switch was := a.old.TopicByName(name) != nil; {
		case !strings.Contains(name, "."):
		case t != nil && !was:
			names[Folded(name)] = name
		case t == nil && was && names[Folded(name)] == "":
			names[Folded(name)] = ""
		}
	}
	var changes []ordered.Change[string, string]
	for folded, name := range names {
		changes = append(changes, ordered.Change[string, string]{Key: folded, Value: name, Gone: name == ""})
	}
	a.next.dotted = ordered.With(a.next.dotted, changes)
}

// indexTight is for WithoutSpareCopy.
func (a *applier) indexTight() {
	var changes []ordered.Change[string, struct{}]
	for name, t := range a.names {
		is := t != nil && t.Deleted == nil && config.NeedsEveryCopy(t.Partitions[0].MinISR, t.Partitions[0].TargetReplicas)
		if _, was := ordered.Get(a.old.tight, name); is != was {
			changes = append(changes, ordered.Change[string, struct{}]{Key: name, Gone: was})
		}
	}
	a.next.tight = ordered.With(a.next.tight, changes)
}

// count counts a topic, or counts it no more.
func (a *applier) count(t *Topic, n int) {
	if t == nil || t.Deleted != nil || t.hasOwnMinISR() {
		return
	}
	factor := max(0, t.Partitions[0].TargetReplicas)
	if more := factor + 1 - len(a.next.factors); more > 0 {
		a.next.factors = append(a.next.factors, make([]int, more)...)
	}
	a.next.factors[factor] += n
}
