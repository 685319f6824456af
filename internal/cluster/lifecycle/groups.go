package lifecycle

import (
	"context"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// runGroups gives the partitions of consumer groups that this broker leads for another one
// back to it. A move in the middle of a rebalance would begin that anew, and its members may
// wait for a session: so this broker, which coordinates the groups, chooses the moment.
func (l *Lifecycle) runGroups(ctx context.Context) {
	looked := l.o.Env.Clock.Now()
	var due []kafka.TopicPartition // to be given back when they are quiet
	for l.pause(ctx, upkeepEvery, nil) {
		settings := l.o.Settings()
		again := l.o.Env.Clock.Since(looked) >= settings.BalanceInterval
		if !again && len(due) == 0 {
			continue
		}
		image, quiet := l.o.Quorum.Image(), l.o.QuietGroups()
		if again {
			looked, due = l.o.Env.Clock.Now(), l.lent(image)
		}
		if !settings.BalanceLeaders || !allLive(image) {
			due = nil
		}
		due = slices.DeleteFunc(due, func(tp kafka.TopicPartition) bool { return !l.isLent(image, tp) })
		now := inBoth(due, quiet)
		if len(now) > 0 {
			l.try(ctx, "moving a partition of __consumer_offsets back to its preferred leader", controller.ElectLeaders{Partitions: now, Kind: controller.ElectPreferred})
		}
	}
}

// inBoth are the first few partitions that are due and quiet.
func inBoth(due, quiet []kafka.TopicPartition) (now []kafka.TopicPartition) {
	for _, tp := range due {
		if slices.Contains(quiet, tp) && len(now) < controller.MovesDefault {
			now = append(now, tp)
		}
	}
	return now
}

// lent lists the partitions of groups that isLent is true for.
func (l *Lifecycle) lent(image *meta.Image) (list []kafka.TopicPartition) {
	t := image.TopicByName(groupsTopic)
	if t == nil {
		return nil
	}
	for _, p := range t.Partitions {
		if tp := (kafka.TopicPartition{Topic: t.Name, Partition: p.Index}); l.isLent(image, tp) {
			list = append(list, tp)
		}
	}
	return list
}

// groupsTopic holds what consumer groups have committed.
const groupsTopic = kafka.OffsetsTopic

// isLent reports whether this broker leads the partition, and the preferred leader could.
func (l *Lifecycle) isLent(image *meta.Image, tp kafka.TopicPartition) bool {
	t := image.TopicByName(tp.Topic)
	if t == nil {
		return false
	}
	p, ok := t.Partition(tp.Partition)
	return ok && p.Leader == l.self && p.Replicas[0] != l.self && image.Broker(p.Replicas[0]).IsLive() &&
		len(p.ISR) == len(p.Replicas) && !p.IsReassigning() && !image.IsDemoted(p.Replicas[0])
}

// allLive reports whether nobody is away who should come back first.
func allLive(image *meta.Image) bool {
	return !slices.ContainsFunc(image.Hosts(), func(b *meta.Broker) bool { return !b.IsLive() })
}
