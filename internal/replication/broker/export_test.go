package broker

import (
	"context"

	"holdfast/internal/protocol/kafka"
)

// Pass runs one retention pass for partitions with `retention.groups`, without the usual pauses that yield the CPU.
func (b *Broker) Pass(ctx context.Context, now kafka.Timestamp) error {
	var due []expiring
	all := b.Partitions()
	for _, p := range all {
		done, err := p.Maintain(now)
		if err != nil {
			return err
		}
		due = append(due, expiring{p, done.Due})
	}
	b.expire(ctx, now, due, all)
	return nil
}
