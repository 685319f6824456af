package broker

import (
	"context"
	"errors"
	"fmt"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// MirrorTrim is where the source of a mirror starts.
type MirrorTrim struct {
	Partition *partition.Partition
	Epoch     kafka.LeaderEpoch
	Before    kafka.Offset
}

// TrimMirrors lets mirrors follow the starts of their sources, through the same gate as retention: not while deletion is paused
// or a topic is held, and not past named groups. choose runs once the metadata here is current.
func (b *Broker) TrimMirrors(ctx context.Context, choose func() []MirrorTrim) error {
	now, err := b.Confirmer().Now()
	if err != nil {
		return err
	}
	confirmed, committed, err := b.Confirmer().confirm(ctx, now)
	if err != nil || b.Settings().Held() != "" {
		return err
	}
	trims := choose()
	list := make([]*partition.Partition, len(trims))
	for i, x := range trims {
		list[i] = x.Partition
	}
	releases := b.askReaders(ctx, confirmed, committed, list)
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
