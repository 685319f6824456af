package node

import (
	"maps"
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/serving/admin"
)

// Status views and health checks omit deleted topics that are not purged yet. The exceptions are deletedReplicas,
// deletedDamage, healthcheck.DeletedReplicas and healthcheck.DeletedInUse.

func isDeleted(image *meta.Image, id kafka.TopicID) bool {
	t := image.TopicByID(id)
	return t != nil && t.Deleted != nil
}

// withoutDeleted removes the replicas of deleted topics from the list, in place.
func withoutDeleted(list []*partition.Partition) []*partition.Partition {
	return slices.DeleteFunc(list, func(p *partition.Partition) bool { return p.Name().IsDeleted() })
}

// failedLogs returns the logs that failed to open, with their errors. It omits deleted topics.
func (n *Node) failedLogs() map[kafka.TopicIDPartition]error {
	image, failed := n.quorum.Image(), n.broker.Failed()
	maps.DeleteFunc(failed, func(id kafka.TopicIDPartition, _ error) bool { return isDeleted(image, id.TopicID) })
	return failed
}

// deletedDamage returns a health check that lists this broker's offline or corrupt replicas of deleted topics.
func (n *Node) deletedDamage(image *meta.Image) finding.Finding {
	if image.DeletedTotals().Topics == 0 {
		return finding.Finding{}
	}
	damaged := slices.Collect(maps.Keys(n.broker.Offline()))
	for _, u := range n.broker.Unrepaired() {
		damaged = append(damaged, u.ID)
	}
	hasFailed := func(p *partition.Partition) bool { return p.Name().IsDeleted() && p.Failure() != nil }
	needsRestart := n.dir.Err() != nil || slices.ContainsFunc(n.broker.Partitions(), hasFailed)
	return healthcheck.DeletedDamage(image, damaged, needsRestart)
}

// deletedReplicas returns this broker's open replicas of deleted topics.
func (n *Node) deletedReplicas() (list []admin.Partition) {
	image := n.quorum.Image()
	for _, p := range n.broker.Partitions() {
		if state, known := image.Partition(p.ID()); known && isDeleted(image, p.ID().TopicID) {
			shown := n.partition(p, state, image)
			shown.Topic = image.TopicByID(p.ID().TopicID).Name
			list = append(list, shown)
		}
	}
	return list
}

// lastActivity implements deletedsvc.Options.LastActivity with this broker's replicas and groups.
func (n *Node) lastActivity(topics []*meta.Topic) map[kafka.TopicID]kafka.Timestamp {
	last := map[kafka.TopicID]kafka.Timestamp{}
	for _, t := range topics {
		last[t.ID] = kafka.NoTimestamp
		for _, state := range t.Partitions {
			if p, _ := n.broker.ByID(t.ID, state.Index); p != nil && p.Log().End() > p.Log().Start() {
				last[t.ID] = max(last[t.ID], p.Log().Ages().LastAppend())
			}
		}
	}
	n.coord.RaiseToLastCommits(last)
	maps.DeleteFunc(last, func(_ kafka.TopicID, at kafka.Timestamp) bool { return at == kafka.NoTimestamp })
	return last
}

// emptyTopics returns the deleted topics that may be marked as empty, and of which this broker has only empty replicas.
func (n *Node) emptyTopics() (list []reassignment.EmptyTopic) {
	image := n.quorum.Image()
	for t := range image.Held() {
		if image.MayMarkEmpty(t) && n.hasOnlyEmptyReplicas(t) {
			list = append(list, reassignment.EmptyTopic{ID: t.ID, EpochSum: t.EpochSum()})
		}
	}
	return list
}

// hasOnlyEmptyReplicas reports whether this broker has replicas of the deleted topic, and all of them are empty.
func (n *Node) hasOnlyEmptyReplicas(t *meta.Topic) (hasAny bool) {
	self := n.dir.Identity().NodeID
	for _, state := range t.Partitions {
		if !state.HasReplica(self) {
			continue
		}
		p, _ := n.broker.ByID(t.ID, state.Index)
		if p == nil || !isEmptyForGood(p) {
			return false
		}
		hasAny = true
	}
	return hasAny
}

// isEmptyForGood reports whether the replica works, takes no more records, and has never had one. Retention, trims and
// evictions do not lower the end offset.
func isEmptyForGood(p *partition.Partition) bool {
	if !p.Name().IsDeleted() { // Check this before the end offset, which a producer could otherwise raise afterwards.
		return false
	}
	_, hasLost := p.Lost()
	o := p.Offsets()
	return o.LogEnd == 0 && (o.Leading || o.Following) && !hasLost && p.Err() == nil
}
