package controller

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// A machine that starts once without its volume registers an empty directory. Its replicas leave ISR and ELR, and a
// recovery election ignores them, because the partitions name another directory. They are not marked lost: when that one is
// back, it counts as any directory does whose broker was down. A backup of it must not, so its start number is kept here, and
// the voters keep what they recall of it.

// formerDirectories are those that the broker had, and in which a replica that counts was last in sync. Of too many, the
// earliest stay: the volume is the first that went.
func (d *decision) formerDirectories(old, next *meta.Broker) (former []meta.FormerDirectory) {
	if old == nil || d.image.FeatureLevel() < meta.LevelDeletion {
		return nil
	}
	former = slices.Clone(old.Former)
	for _, id := range old.Directories {
		former = append(former, meta.FormerDirectory{ID: id, Starts: old.Starts})
	}
	former = slices.DeleteFunc(former, func(f meta.FormerDirectory) bool { return next.HasDirectory(f.ID) || !d.countsOn(old.ID, f.ID) })
	if len(former) == 0 {
		return nil
	}
	return former[:min(len(former), meta.FormerMax)]
}

// countsOn reports whether a partition names the directory for a replica that is not marked lost.
func (d *decision) countsOn(broker kafka.BrokerID, directory kafka.DirectoryID) (counts bool) {
	d.hosted(broker, func(_ *meta.Topic, p meta.Partition) {
		counts = counts || p.Directories[slices.Index(p.Replicas, broker)] == directory && !slices.Contains(p.Lost, broker)
	})
	return counts
}

// returnsUncompared reports whether a directory comes back after another one, and nobody could tell it from its backup.
func (d *decision) returnsUncompared(broker kafka.BrokerID, directory kafka.DirectoryID) bool {
	old := d.image.Broker(broker)
	if old == nil || old.HasDirectory(directory) {
		return false
	}
	return !old.HadDirectory(directory) || d.in.Recalls == nil || !d.in.Recalls(directory)
}
