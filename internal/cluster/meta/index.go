package meta

import (
	"iter"
	"slices"
	"strings"

	"holdfast/internal/config"
	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/kafka"
)

// MinISRKey is the name of the topic setting for the minimum number of in-sync replicas.
const MinISRKey = "min.insync.replicas"

// TopicsBelow returns the number of non-deleted topics that have a replication factor below `factor` and do not set
// min.insync.replicas themselves.
func (i *Image) TopicsBelow(factor int) (n int) {
	for _, topics := range i.factors[:max(0, min(factor, len(i.factors)))] {
		n += topics
	}
	return n
}

// NeedingAllReplicas iterates, in name order, over the non-deleted topics whose first partition needs all of its
// replicas in sync to accept a write. It uses an index and does not visit other topics.
func (i *Image) NeedingAllReplicas() iter.Seq[*Topic] {
	return func(yield func(*Topic) bool) {
		for name := range ordered.All(i.tight) {
			if !yield(i.TopicByName(name)) {
				return
			}
		}
	}
}

// BrokerLoad counts the replicas and preferred leaderships that are assigned to a broker.
type BrokerLoad struct {
	Replicas  int
	Preferred int // Preferred is the number of partitions whose preferred leader is the broker, excluding deleted topics.
}

// LoadOf returns the number of replicas and preferred leaderships assigned to the broker.
func (i *Image) LoadOf(id kafka.BrokerID) BrokerLoad { return i.shares[id] }

// ReplicaCount is the number of replicas of all partitions.
func (i *Image) ReplicaCount() (n int) {
	for _, s := range i.shares {
		n += s.Replicas
	}
	return n
}

// Folded returns the topic name with '.' replaced by '_'. No two topics may have the same folded name, because
// metric names do not distinguish these characters.
func Folded(name string) string { return strings.ReplaceAll(name, ".", "_") }

// TopicLike returns the topic whose name has the same Folded form, nil when there is none.
func (i *Image) TopicLike(name string) *Topic {
	if other, ok := ordered.Get(i.dotted, Folded(name)); ok {
		return i.TopicByName(other)
	}
	return i.TopicByName(Folded(name))
}

// index updates the image's derived indexes and counts for the topics that the metadata entry changed.
func (a *applier) index() {
	for id, indexes := range a.changed { // Deduplicate the changed partitions.
		slices.Sort(indexes)
		a.changed[id] = slices.Compact(indexes)
	}
	a.indexPartitions()
	a.next.factors = slices.Clone(a.next.factors)
	for id, t := range a.topics {
		a.countFactor(a.old.TopicByID(id), -1)
		a.countFactor(t, 1)
	}
	a.indexNames()
	a.indexNeedingAll()
	a.indexLifecycles()
}

// indexNames updates the index of folded topic names that TopicLike uses. One metadata entry may remove a topic and
// create another with the same folded name.
func (a *applier) indexNames() {
	names := map[string]string{} // An empty value means removal.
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

// indexNeedingAll updates the index of topics that NeedingAllReplicas iterates over.
func (a *applier) indexNeedingAll() {
	var changes []ordered.Change[string, struct{}]
	for name, t := range a.names {
		is := t != nil && t.Deleted == nil && config.NeedsAllReplicas(t.Partitions[0].MinISR, t.Partitions[0].TargetReplicas)
		if _, was := ordered.Get(a.old.tight, name); is != was {
			changes = append(changes, ordered.Change[string, struct{}]{Key: name, Gone: was})
		}
	}
	a.next.tight = ordered.With(a.next.tight, changes)
}

// countFactor adds n (1 or -1) to the count of topics with t's replication factor. It ignores deleted topics and
// topics that set their own min ISR.
func (a *applier) countFactor(t *Topic, n int) {
	if t == nil || t.Deleted != nil || t.hasOwnMinISR() {
		return
	}
	factor := max(0, t.Partitions[0].TargetReplicas)
	if more := factor + 1 - len(a.next.factors); more > 0 {
		a.next.factors = append(a.next.factors, make([]int, more)...)
	}
	a.next.factors[factor] += n
}
