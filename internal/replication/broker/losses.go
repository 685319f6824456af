package broker

import (
	"fmt"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/log"
)

// A leader goes on without acknowledged records only after the loss ledger has them. The other way
// round, it could die in between, and nobody would know why records are missing.

// shortCopy returns what the only replica of a partition has lost, nil for nothing, and where there
// is no ledger yet. cached says that it may have lost its tail with the page cache.
func shortCopy(p *partition.Partition, state meta.Partition, image *meta.Image, cached bool) *controller.ShortCopy {
	high, lost := p.Lost()
	if len(state.Replicas) > 1 || image.FeatureLevel() < meta.LevelDeletion || !lost && !cached {
		return nil
	}
	// The high watermark that was noted is of durable records: a log that ends below it has lost
	// more than the page cache held.
	return &controller.ShortCopy{ID: p.ID(), Missing: controller.Span{From: p.Log().End(), To: high}, Cached: !lost}
}

// OpenedShort notes the only replica of a partition, which is not led until the ledger has its loss.
func (s Damages) OpenedShort(c *controller.ShortCopy) {
	err := fmt.Errorf("the only copy ends at offset %d, and later records may have been acknowledged: "+
		"it continues when the loss ledger says so", c.Missing.From)
	s[c.ID] = &damage{err: err, tell: true, epoch: kafka.NoLeaderEpoch, short: c}
}

// noteShort looks whether a log that was opened is the only copy, and has lost records.
func (b *Broker) noteShort(p *partition.Partition, state meta.Partition, image *meta.Image) {
	c := shortCopy(p, state, image, b.o.Dir.MayLack(p.ID()))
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
	b.mu.damaged.OpenedShort(c)
	b.mu.Unlock()
	b.proposals.poke()
}

// closeLosses takes back the high watermarks of copies whose losses the ledger has. Otherwise each
// start would find the loss again, until the log has grown beyond it.
func (b *Broker) closeLosses(copies []controller.ShortCopy) error {
	var logs []*log.Log
	for _, c := range copies {
		if p, _ := b.ByID(c.ID.TopicID, c.ID.Partition); p != nil && !c.Cached {
			logs = append(logs, p.Log())
		}
	}
	return b.o.Dir.LowerToEnds(logs)
}
