package planner

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// Drop is a reassignment that removes whole replicas at once. One that makes a new copy first is none: that copy ends only
// when it has read every record.
type Drop struct {
	ID kafka.TopicIDPartition
	// Going are the replicas that are removed, and Staying those that remain and are in sync.
	Going, Staying []kafka.BrokerID
}

// DropOf reports whether a partition would have one on its way to a target; nil: its move is cancelled. Without a replica that
// stays in sync, the controller has the reassignment wait or refuses it.
func DropOf(p meta.Partition, target []kafka.BrokerID) (d Drop, is bool) {
	d.ID = kafka.TopicIDPartition{TopicID: p.TopicID, Partition: p.Index}
	isWhole := func(id kafka.BrokerID) bool {
		return p.InSync(id) || p.HasReplica(id) && !slices.Contains(p.Adding, id)
	}
	if target == nil {
		target = slices.DeleteFunc(slices.Clone(p.Replicas), func(id kafka.BrokerID) bool { return slices.Contains(p.Adding, id) })
	}
	for _, id := range p.Replicas {
		switch stays := slices.Contains(target, id); {
		case stays && p.InSync(id):
			d.Staying = append(d.Staying, id)
		case !stays && isWhole(id):
			d.Going = append(d.Going, id)
		}
	}
	copies := slices.ContainsFunc(target, func(id kafka.BrokerID) bool { return !isWhole(id) })
	return d, !copies && len(d.Going) > 0 && len(d.Staying) > 0
}

// Damaged are the staying replicas that say that they cannot read all their records. isKnown is false if none has said anything.
func (d Drop) Damaged(disks map[kafka.BrokerID]*Disk) (damaged []kafka.BrokerID, isKnown bool) {
	for _, id := range d.Staying {
		disk := disks[id]
		if disk == nil {
			continue
		}
		isKnown = true
		if slices.Contains(disk.Corrupt, d.ID) || slices.Contains(disk.Doubted, d.ID) {
			damaged = append(damaged, id)
		}
	}
	return damaged, isKnown
}
