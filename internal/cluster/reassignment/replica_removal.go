package reassignment

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// Removal describes a reassignment that removes complete replicas immediately. A reassignment that first builds a
// new replica is not a Removal, because it finishes only after the new replica has read every record.
type Removal struct {
	ID kafka.TopicIDPartition
	// Removed lists the replicas that are removed. Staying lists the in-sync replicas that remain.
	Removed, Staying []kafka.BrokerID
}

// RemovalOf reports whether reassigning the partition to `target` would remove complete replicas immediately. A nil
// target cancels the running reassignment. The result is false if no in-sync replica would remain, because the
// controller then delays or refuses the reassignment itself.
func RemovalOf(p meta.Partition, target []kafka.BrokerID) (d Removal, is bool) {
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
			d.Removed = append(d.Removed, id)
		}
	}
	copies := slices.ContainsFunc(target, func(id kafka.BrokerID) bool { return !isWhole(id) })
	return d, !copies && len(d.Removed) > 0 && len(d.Staying) > 0
}

// Damaged returns the remaining replicas whose brokers report that they may be unable to read all records of the
// partition. isKnown is false if none of these brokers has sent a disk report.
func (d Removal) Damaged(disks map[kafka.BrokerID]*Disk) (damaged []kafka.BrokerID, isKnown bool) {
	for _, id := range d.Staying {
		disk := disks[id]
		if disk == nil {
			continue
		}
		isKnown = true
		if slices.Contains(disk.Corrupt, d.ID) || slices.Contains(disk.Unverified, d.ID) {
			damaged = append(damaged, id)
		}
	}
	return damaged, isKnown
}
