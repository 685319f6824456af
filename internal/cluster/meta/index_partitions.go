package meta

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/kafka"
)

// partitionSet names partitions of an image, in the order of topic names and indexes.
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

// isUnsettled reports whether a partition is not as it is meant to be. p may be nil.
func (p *PartitionRecord) isUnsettled() bool {
	return p != nil && (len(p.ISR) != len(p.Replicas) || p.Leader != p.Replicas[0] || p.isReshaping() || p.Narrowed)
}

// isReshaping reports whether a partition is to have other replicas. p may be nil.
func (p *PartitionRecord) isReshaping() bool { return p != nil && (p.IsReassigning() || p.Regrow != 0) }

// Unsettled goes over the partitions of which something is not as it is meant to be, in the
// order of topic names and indexes: a replica is not in sync, comes or goes, another than the
// preferred one leads, or none, or there are fewer copies or racks than before a loss.
// It costs nothing for the others.
func (i *Image) Unsettled() iter.Seq2[*Topic, Partition] { return i.partitionsIn(i.unsettled) }

// Reshaping is that part of Unsettled which is being reassigned, or has copies to get back after a recovery of the cluster.
func (i *Image) Reshaping() iter.Seq2[*Topic, Partition] { return i.partitionsIn(i.reshaping) }

// Hosted goes over the partitions that have a replica on the broker, in the order of topic names and indexes. Those of deleted topics
// are among them. It costs nothing for the others.
func (i *Image) Hosted(id kafka.BrokerID) iter.Seq2[*Topic, Partition] {
	return i.partitionsIn(i.hosted[id])
}

// minISRGroup is those partitions of a topic that have one replication factor and one min ISR.
type minISRGroup struct {
	factor, minISR int
	topic          string
}

func (g minISRGroup) compare(h minISRGroup) int {
	return cmp.Or(cmp.Compare(g.factor, h.factor), cmp.Compare(g.minISR, h.minISR), cmp.Compare(g.topic, h.topic))
}

// groupOf is zero where the default of min ISR does not count. p may be nil.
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

// OffDefaultMinISR goes over the partitions that go by the default of min ISR, and have another value than byDefault gives for their
// replication factor. It costs nothing for topics without such a partition.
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

// reindexing gathers what an entry changes in the indexes of partitions.
type reindexing struct {
	*applier
	unsettled, reshaping []setChange
	hosted               map[kafka.BrokerID][]setChange
	minISRs              map[minISRGroup]int // partitions more than before
	shares               map[kafka.BrokerID]Share
}

// indexPartitions goes by names, as the indexes do: after one entry a name may be that of another topic.
func (a *applier) indexPartitions() {
	x := reindexing{applier: a, hosted: map[kafka.BrokerID][]setChange{}, minISRs: map[minISRGroup]int{}}
	for _, name := range slices.Sorted(maps.Keys(a.names)) { // changes that are in order need no sorting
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

// recordOf is nil where there is no such topic or partition.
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

// compare notes the difference of one partition between the topics that have its name before and after the entry.
func (x *reindexing) compare(at kafka.TopicPartition, old, next *Topic) {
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
	if slices.Equal(from, to) { // the name says whether a topic is deleted, so the shares stay
		return
	}
	x.share(old, from, -1)
	x.share(next, to, 1)
	x.host(from, to, setChange{Key: at, Gone: true})
	x.host(to, from, setChange{Key: at})
}

// host notes a change for those of the brokers that are not among the others.
func (x *reindexing) host(brokers, others []kafka.BrokerID, change setChange) {
	for _, id := range brokers {
		if !slices.Contains(others, id) {
			x.hosted[id] = append(x.hosted[id], change)
		}
	}
}

// share counts the replicas of a partition, or counts them no more.
func (x *reindexing) share(t *Topic, replicas []kafka.BrokerID, n int) {
	if len(replicas) == 0 {
		return
	}
	if x.shares == nil {
		x.shares = map[kafka.BrokerID]Share{}
		maps.Copy(x.shares, x.old.shares)
	}
	if t.Deleted != nil {
		x.next.deleted.Partitions += n
		x.next.deleted.Replicas += n * len(replicas)
	}
	for at, id := range replicas {
		s := x.shares[id]
		if s.Replicas += n; at == 0 && t.Deleted == nil {
			s.Preferred += n
		}
		x.shares[id] = s
	}
}

func (x *reindexing) store() {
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
	if x.shares == nil { // no replica has come or gone
		return
	}
	next.shares, next.hosted = x.shares, map[kafka.BrokerID]partitionSet{}
	maps.Copy(next.hosted, x.old.hosted)
	for id, changes := range x.hosted {
		set, known := next.hosted[id]
		if !known {
			set = newPartitionSet()
		}
		next.hosted[id] = ordered.With(set, changes)
	}
}
