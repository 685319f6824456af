package broker

import (
	"sync"
	"sync/atomic"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// tieringState is the state that the broker keeps for tiered partitions.
type tieringState struct {
	wasEnabled               atomic.Bool // wasEnabled is true if any topic here has set remote.storage.enable since the start.
	startsKick, recoveryKick chan struct{}

	mu sync.Mutex
	// recovering holds the replicas that may not lead before runTierRecovery has changed their logs, each with the
	// error of the last attempt.
	recovering map[*partition.Partition]error
}

func (t *tieringState) wakeStarts() { clock.Signal(t.startsKick) }

// tierOf returns a partition's tier offsets from the newest metadata, which may not be reconciled yet.
func (b *Broker) tierOf(id kafka.TopicIDPartition) partition.Tier {
	image := b.newest.Load()
	if image == nil {
		return partition.Tier{}
	}
	t := image.Tier(id)
	if t == nil {
		return partition.Tier{}
	}
	if m := image.Manifest(id); b.o.Faults.Plants(b.o.Faults.EvictsUnread) && m != nil {
		return partition.Tier{Exists: true, Start: t.Start, Evictable: max(t.Evictable, m.End)}
	}
	return partition.Tier{Exists: true, Start: t.Start, Evictable: t.Evictable}
}
