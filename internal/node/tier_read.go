package node

import (
	"context"

	"holdfast/internal/copying/archivestore"
	"holdfast/internal/copying/tierread"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// newTierReader creates the reader of evicted records. It opens the stores for itself, so that a replay cannot take the
// calls that uploads need.
func newTierReader(n *Node) *tierread.Reader {
	stores := &archivestore.Stores{Self: n.dir.Identity().NodeID, DataDir: n.o.DataDir, Config: n.o.Config, Env: n.o.Env}
	if n.o.Mounts != nil {
		stores.Env.FS = n.o.Mounts
	}
	return tierread.New(tierread.Options{Clock: n.o.Env.Clock, Log: n.o.Log, Open: stores.Archive,
		CacheBytes:     int(n.budget(tierread.CacheBytesDefault, 8)),
		Source:         func(id kafka.TopicIDPartition) tierread.Source { return tierread.SourceOf(n.quorum.Image(), id) },
		BytesPerSecond: func() int64 { return n.broker.Settings().TierReadRate },
		Damaged: func(ctx context.Context, id kafka.TopicIDPartition, in tierread.Source, damage error) {
			n.archiver.ReportReadDamage(ctx, id, in.Manifest, damage)
		}})
}

// learnEvictedTimes reads the largest evicted timestamp of each partition that this broker has begun to lead, until ctx
// ends. Look-ups for later times then work while the store is down.
func (n *Node) learnEvictedTimes(ctx context.Context) {
	for clock.Wait(ctx, n.o.Env.Clock, evictionSampleEvery, nil) {
		for _, p := range n.ledTiered(n.quorum.Image()) {
			o := p.Offsets()
			if _, isKnown := p.Tiered().LargestEvictedTime(o); isKnown || ctx.Err() != nil {
				continue
			}
			// After an error, look-ups read the store themselves, and report what fails.
			if largest, err := n.tierReader.LargestTime(ctx, p.ID(), o.LogStart, o.LocalStart); err == nil {
				p.Tiered().NoteEvictedTimes(partition.EvictedTimes{Epoch: o.Epoch, Below: o.LocalStart, Largest: largest})
			}
		}
	}
}
