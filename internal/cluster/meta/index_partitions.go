package meta

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/kafka"
)

// partitionSet is a set of partitions, ordered by topic name and partition index.
type partitionSet = ordered.Map[kafka.TopicPartition, struct{}]

type setChange = ordered.Change[kafka.TopicPartition, struct{}]

func newPartitionSet() partitionSet { return ordered.New[kafka.TopicPartition, struct{}](compareNames) }

func compareNames(a, b kafka.TopicPartition) int {
	if a.Topic != b.Topic {
		return cmp.Compare(a.Topic, b.Topic)
	}
	return cmp.Compare(a.Partition, b.Partition)
}

func (i *Image) partitionsIn(set partitionSet) iter.Seq2[*Topic, Partition] {
	return func(yield func(*Topic, Partition) bool) {
		var t *Topic
		for at := range ordered.All(set) {
			if t == nil || t.Name != at.Topic {
				t = i.TopicByName(at.Topic)
			}
			if !yield(t, t.Partitions[at.Partition]) {
				return
			}
		}
	}
}

// isUnsettled reports whether the partition is under-replicated, is not led by its preferred leader, is changing
// its replicas, or spans fewer racks than it should. p may be nil.
func (p *PartitionRecord) isUnsettled() bool {
	return p != nil && (len(p.ISR) != len(p.Replicas) || p.Leader != p.Replicas[0] || p.isReshaping() || p.Narrowed)
}

// isReshaping reports whether the partition is being reassigned or must regain replicas after a cluster recovery. p
// may be nil.
func (p *PartitionRecord) isReshaping() bool { return p != nil && (p.IsReassigning() || p.Regrow != 0) }

// Unsettled iterates over the partitions that are not in their intended state, ordered by topic name and index.
// These partitions have an out-of-sync replica, a reassignment in progress, no leader or a non-preferred leader, or
// fewer replicas or racks than before a failure. It uses an index and does not visit other partitions.
func (i *Image) Unsettled() iter.Seq2[*Topic, Partition] { return i.partitionsIn(i.unsettled) }

// Reshaping iterates over the partitions that are being reassigned or must regain replicas after a cluster
// recovery. They are a subset of Unsettled.
func (i *Image) Reshaping() iter.Seq2[*Topic, Partition] { return i.partitionsIn(i.reshaping) }

// Hosted iterates over the partitions that have a replica on the broker, including those of deleted topics, ordered
// by topic name and index. It uses an index and does not visit other partitions.
func (i *Image) Hosted(id kafka.BrokerID) iter.Seq2[*Topic, Partition] {
	return i.partitionsIn(i.hosted[id])
}

// minISRGroup identifies the partitions of one topic that share a replication factor and a min ISR.
type minISRGroup struct {
	factor, minISR int
	topic          string
}

func (g minISRGroup) compare(h minISRGroup) int {
	return cmp.Or(cmp.Compare(g.factor, h.factor), cmp.Compare(g.minISR, h.minISR), cmp.Compare(g.topic, h.topic))
}

// groupOf returns the partition's minISRGroup, or the zero value if the default min ISR does not apply to the
// partition. p may be nil.
func groupOf(t *Topic, p *PartitionRecord) minISRGroup {
	if p == nil || p.Regrow != 0 || t.hasOwnMinISR() {
		return minISRGroup{}
	}
	return minISRGroup{p.TargetReplicas, p.MinISR, t.Name}
}

func (t *Topic) hasOwnMinISR() bool {
	_, own := t.Configs[MinISRKey]
	return own
}

// OffDefaultMinISR iterates over the partitions that should use the default min ISR but whose current value differs
// from byDefault(replication factor). It does not visit topics without such a partition.
func (i *Image) OffDefaultMinISR(byDefault func(factor int) int) iter.Seq2[*Topic, Partition] {
	return func(yield func(*Topic, Partition) bool) {
		groups := ordered.Seek(i.minISRs, minISRGroup{})
		for g, _, ok := groups.Next(); ok; g, _, ok = groups.Next() {
			if g.minISR == byDefault(g.factor) {
				groups = ordered.Seek(i.minISRs, minISRGroup{factor: g.factor, minISR: g.minISR + 1})
				continue
			}
			t := i.TopicByName(g.topic)
			for _, p := range t.Partitions {
				if groupOf(t, p.PartitionRecord) == g && !yield(t, p) {
					return
				}
			}
		}
	}
}

// indexUpdate collects the changes that one metadata entry makes to the partition indexes.
type indexUpdate struct {
	*applier
	unsettled, reshaping []setChange
	hosted               map[kafka.BrokerID][]setChange
	minISRs              map[minISRGroup]int // minISRs is the change in the number of partitions in each group.
	loads                map[kafka.BrokerID]BrokerLoad
}

// indexPartitions updates the partition indexes. It works by topic name, as the indexes do, because one metadata
// entry can give a name to a different topic.
func (a *applier) indexPartitions() {
	x := indexUpdate{applier: a, hosted: map[kafka.BrokerID][]setChange{}, minISRs: map[minISRGroup]int{}}
	// Visiting names in order produces changes that are already sorted.
	for _, name := range slices.Sorted(maps.Keys(a.names)) {
		old, next := a.old.TopicByName(name), a.names[name]
		if old != nil && next != nil && old.ID == next.ID && old.hasOwnMinISR() == next.hasOwnMinISR() {
			for _, n := range a.changed[next.ID] {
				x.compare(kafka.TopicPartition{Topic: name, Partition: n}, old, next)
			}
			continue
		}
		for n := range kafka.PartitionIndex(max(partitionsOf(old), partitionsOf(next))) {
			x.compare(kafka.TopicPartition{Topic: name, Partition: n}, old, next)
		}
	}
	x.store()
}

// recordOf returns partition n of the topic, or nil if the topic or partition does not exist.
func recordOf(t *Topic, n kafka.PartitionIndex) *PartitionRecord {
	if int(n) >= partitionsOf(t) {
		return nil
	}
	return t.Partitions[n].PartitionRecord
}

func replicasOf(p *PartitionRecord) []kafka.BrokerID {
	if p == nil {
		return nil
	}
	return p.Replicas
}

// compare collects the index changes for one partition. `old` and `next` are the topics that have the name at.Topic
// before and after the metadata entry.
func (x *indexUpdate) compare(at kafka.TopicPartition, old, next *Topic) {
	was, is := recordOf(old, at.Partition), recordOf(next, at.Partition)
	if was.isUnsettled() != is.isUnsettled() {
		x.unsettled = append(x.unsettled, setChange{Key: at, Gone: was.isUnsettled()})
	}
	if was.isReshaping() != is.isReshaping() {
		x.reshaping = append(x.reshaping, setChange{Key: at, Gone: was.isReshaping()})
	}
	if from, to := groupOf(old, was), groupOf(next, is); from != to {
		x.minISRs[from]--
		x.minISRs[to]++
	}
	from, to := replicasOf(was), replicasOf(is)
	// The broker loads are unchanged. Deleting a topic renames it, so the deletion state cannot differ here.
	if slices.Equal(from, to) {
		return
	}
	x.countLoad(old, from, -1)
	x.countLoad(next, to, 1)
	x.updateHosted(from, to, setChange{Key: at, Gone: true})
	x.updateHosted(to, from, setChange{Key: at})
}

// updateHosted queues `change` for the per-broker partition index of every broker in `brokers` that is not in
// `others`.
func (x *indexUpdate) updateHosted(brokers, others []kafka.BrokerID, change setChange) {
	for _, id := range brokers {
		if !slices.Contains(others, id) {
			x.hosted[id] = append(x.hosted[id], change)
		}
	}
}

// countLoad adds n (1 or -1) to the replica and preferred leader counts of the brokers in `replicas`.
func (x *indexUpdate) countLoad(t *Topic, replicas []kafka.BrokerID, n int) {
	if len(replicas) == 0 {
		return
	}
	if x.loads == nil {
		x.loads = map[kafka.BrokerID]BrokerLoad{}
		maps.Copy(x.loads, x.old.shares)
	}
	if t.Deleted != nil {
		x.next.deleted.Partitions += n
		x.next.deleted.Replicas += n * len(replicas)
	}
	for at, id := range replicas {
		s := x.loads[id]
		if s.Replicas += n; at == 0 && t.Deleted == nil {
			s.Preferred += n
		}
		x.loads[id] = s
	}
}

func (x *indexUpdate) store() {
	next := x.next
	next.unsettled = ordered.With(next.unsettled, x.unsettled)
	next.reshaping = ordered.With(next.reshaping, x.reshaping)
	delete(x.minISRs, minISRGroup{})
	var groups []ordered.Change[minISRGroup, int]
	for g, more := range x.minISRs {
		had, _ := ordered.Get(next.minISRs, g)
		groups = append(groups, ordered.Change[minISRGroup, int]{Key: g, Value: had + more, Gone: had+more == 0})
	}
	next.minISRs = ordered.With(next.minISRs, groups)
	if x.loads == nil { // No replica was added or removed.
		return
	}
	next.shares, next.hosted = x.loads, map[kafka.BrokerID]partitionSet{}
	maps.Copy(next.hosted, x.old.hosted)
	for id, changes := range x.hosted {
		set, known := next.hosted[id]
		if !known {
			set = newPartitionSet()
		}
		next.hosted[id] = ordered.With(set, changes)
	}
}
