package broker

import (
	"fmt"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/log"
)

// A leader continues without acknowledged records only after the loss is in the loss ledger, the list of losses in
// the cluster metadata. In the opposite order, a crash between the two steps would leave missing records
// unexplained.

// shortCopy returns the loss of a partition's only replica. It returns nil if nothing is missing, or if there are
// other replicas. The flag `cached` means that the end of the log may have been lost with the page cache.
func shortCopy(p *partition.Partition, state meta.Partition, cached bool) *controller.ShortReplica {
	high, lost := p.Lost()
	if len(state.Replicas) > 1 || !lost && !cached {
		return nil
	}
	// The stored high watermark covers only fsynced records, so a log that ends below it has lost more than the
	// page cache held.
	return &controller.ShortReplica{ID: p.ID(), Missing: controller.Span{From: p.Log().End(), To: high}, Cached: !lost}
}

// NoteOpenedShort records that a partition's only replica has lost records. The replica does not lead until the
// loss is in the loss ledger.
func (s DamagedReplicas) NoteOpenedShort(c *controller.ShortReplica) {
	err := fmt.Errorf("the only copy ends at offset %d, and later records may have been acknowledged: "+
		"it continues when the loss ledger says so", c.Missing.From)
	s[c.ID] = &damage{err: err, mustReport: true, epoch: kafka.NoLeaderEpoch, short: c}
}

// noteShort checks whether a newly opened log is the partition's only replica and has lost records. If so,
// noteShort logs the loss and schedules a report to the controller.
func (b *Broker) noteShort(p *partition.Partition, state meta.Partition) {
	c := shortCopy(p, state, b.o.Dir.MayLack(p.ID()))
	if c == nil || b.o.Controller == nil {
		return
	}
	if c.Cached {
		b.o.Log.Warn("the only copy of a partition in page-cache mode may have lost its newest records",
			"topic", p.Topic(), "partition", c.ID.Partition, "end", c.Missing.From)
	} else {
		b.o.Log.Error("the only copy of a partition has lost acknowledged records, and continues without them",
			"topic", p.Topic(), "partition", c.ID.Partition, "end", c.Missing.From, "high_watermark", c.Missing.To)
	}
	b.mu.Lock()
	b.mu.damaged.NoteOpenedShort(c)
	b.mu.Unlock()
	b.proposals.poke()
}

// lowerHighWatermarks lowers the stored high watermark to the log end offset for replicas whose losses are in the
// loss ledger. Otherwise every restart would detect the same loss again, until the log has grown past the old high
// watermark.
func (b *Broker) lowerHighWatermarks(replicas []controller.ShortReplica) error {
	var logs []*log.Log
	for _, c := range replicas {
		if p, _ := b.ByID(c.ID.TopicID, c.ID.Partition); p != nil && !c.Cached {
			logs = append(logs, p.Log())
		}
	}
	return b.o.Dir.LowerToEnds(logs)
}
