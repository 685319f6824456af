package controller

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// A broker that starts once without its volume registers an empty data directory. Its replicas leave the ISR and
// the ELR, and a recovery election ignores them, because the partitions name a different directory. The replicas
// are not marked lost: when the original directory is back, it counts like the directory of any broker that was
// down. A restored backup of that directory must not count, so the controller keeps the directory's start number,
// and the voters keep what they remember about its contents.

// formerDirectories returns the broker's earlier data directories that partitions still rely on for a replica that
// is not lost. If there are too many, the oldest are kept, because the real volume is the first directory that
// disappeared.
func (d *decision) formerDirectories(old, next *meta.Broker) (former []meta.FormerDirectory) {
	if old == nil {
		return nil
	}
	former = slices.Clone(old.Former)
	for _, id := range old.Directories {
		former = append(former, meta.FormerDirectory{ID: id, Starts: old.Starts})
	}
	former = slices.DeleteFunc(former, func(f meta.FormerDirectory) bool {
		return next.HasDirectory(f.ID) || !d.reliesOnDirectory(old.ID, f.ID)
	})
	if len(former) == 0 {
		return nil
	}
	return former[:min(len(former), meta.FormerMax)]
}

// reliesOnDirectory reports whether some partition has a replica in this data directory of the broker that is not
// marked lost.
func (d *decision) reliesOnDirectory(broker kafka.BrokerID, directory kafka.DirectoryID) (counts bool) {
	d.hosted(broker, func(_ *meta.Topic, p meta.Partition) {
		counts = counts || p.Directories[slices.Index(p.Replicas, broker)] == directory && !slices.Contains(p.Lost, broker)
	})
	return counts
}

// isUnverifiedComeback reports whether the broker registers with a data directory other than its current one, and
// the controller cannot rule out that the directory was restored from a backup.
func (d *decision) isUnverifiedComeback(broker kafka.BrokerID, directory kafka.DirectoryID) bool {
	old := d.image.Broker(broker)
	if old == nil || old.HasDirectory(directory) {
		return false
	}
	return !old.HadDirectory(directory) || d.in.Recalls == nil || !d.in.Recalls(directory)
}
