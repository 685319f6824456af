package node

import (
	"context"

	"holdfast/internal/copying/archivestore"
	"holdfast/internal/copying/tierread"
	"holdfast/internal/protocol/kafka"
)

// newTierReader creates the reader of evicted records. It opens the stores for itself, so that a replay cannot take the
// calls that uploads need.
func newTierReader(n *Node) *tierread.Reader {
	stores := &archivestore.Stores{Self: n.dir.Identity().NodeID, DataDir: n.o.DataDir, Config: n.o.Config, Env: n.o.Env}
	if n.o.Mounts != nil {
		stores.Env.FS = n.o.Mounts
	}
	return tierread.New(tierread.Options{Clock: n.o.Env.Clock, Log: n.o.Log, Open: stores.Archive,
		Source:         func(id kafka.TopicIDPartition) tierread.Source { return tierread.SourceOf(n.quorum.Image(), id) },
		BytesPerSecond: func() int64 { return n.broker.Settings().TierReadRate },
		Damaged: func(ctx context.Context, id kafka.TopicIDPartition, in tierread.Source, damage error) {
			n.archiver.ReportReadDamage(ctx, id, in.Manifest, damage)
		}})
}
