package broker

import (
	"context"
	"errors"
	"fmt"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// MirrorTrim requests that a mirror partition delete its records below Before, the log start offset of its source.
type MirrorTrim struct {
	Partition *partition.Partition
	Epoch     kafka.LeaderEpoch
	Before    kafka.Offset
}

// TrimMirrors advances the log start offsets of mirror partitions to those of their sources. The safeguards of
// retention apply: nothing is deleted while deletion is paused for the broker or topic, or before the groups in
// retention.groups have committed it. The callback `choose` runs once the local metadata is current.
func (b *Broker) TrimMirrors(ctx context.Context, choose func() []MirrorTrim) error {
	now, err := b.Confirmer().Now()
	if err != nil {
		return err
	}
	confirmed, committed, err := b.Confirmer().confirm(ctx, now)
	if err != nil || b.Settings().DeletionPauseReason() != "" {
		return err
	}
	trims := choose()
	list := make([]*partition.Partition, len(trims))
	for i, x := range trims {
		list[i] = x.Partition
	}
	releases := b.queryReleases(ctx, confirmed, committed, list)
	for _, x := range trims {
		if t := b.table.Load().topic(x.Partition.ID().TopicID); t == nil || t.held || ctx.Err() != nil {
			continue
		}
		code := x.Partition.Mirror(x.Epoch).Trim(confirmed, x.Before, releases[x.Partition].Released)
		if code != kafka.ErrNone && code != kafka.ErrNotLeaderOrFollower {
			err = errors.Join(err, fmt.Errorf("trim %s-%d: %w", x.Partition.Topic(), x.Partition.ID().Partition, code))
		}
	}
	return err
}
