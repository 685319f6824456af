package lifecycle

import (
	"context"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

const (
	// upkeepEvery is how often the controller looks for what it can mend.
	upkeepEvery = 500 * time.Millisecond
	// replicateEvery is how often internal topics are looked after that have too few copies.
	replicateEvery = 10 * time.Second
	// upkeepWait bounds one command of the upkeep.
	upkeepWait = 5 * time.Second
)

// relief is what the controller knew when it last moved leaders away from full or demoted brokers. That looks at
// every partition, and finds nothing new until one of the two has changed.
type relief struct {
	offset kafka.Offset // of the metadata
	full   []kafka.BrokerID
}

// runUpkeep does what nobody asks for: replication of internal topics,
// leaders that have no space, and partitions without a leader.
func (l *Lifecycle) runUpkeep(ctx context.Context) {
	replicated := l.o.Env.Clock.Now()
	var relieved relief
	for l.pauseAsController(ctx, upkeepEvery) {
		image := l.o.Quorum.Image()
		if !l.leadsSeveral(image) {
			continue
		}
		l.recoverAll(ctx, image)
		var full []kafka.BrokerID
		l.sessions.with(func(s *Sessions) { full = s.Full(image) })
		if len(full) == 0 && image.Demoted() == nil {
			relieved = relief{}
		} else if relieved.offset != image.Offset() || !slices.Equal(relieved.full, full) {
			if _, ok := l.try(ctx, "its leader is full or demoted: another one leads", controller.RelieveLeaders{Full: full}); ok {
				relieved = relief{offset: image.Offset(), full: full}
			}
		}
		if canRegrow(image) {
			l.try(ctx, "copies that it had before the cluster was recovered", controller.EnsureReplication{})
		}
		settings := l.o.Settings()
		now := l.o.Env.Clock.Now()
		if now.Sub(replicated) >= min(replicateEvery, settings.BalanceInterval) {
			replicated = now
			l.try(ctx, "replication of the internal topics", controller.EnsureReplication{})
		}
	}
}

// leadsSeveral reports whether this node is the controller of several brokers.
func (l *Lifecycle) leadsSeveral(image *meta.Image) bool {
	return l.sessions.leads() && len(image.Brokers()) >= 2
}

// try submits a command of the upkeep. What fails is tried again the next time.
func (l *Lifecycle) try(ctx context.Context, what string, command controller.Command) (controller.Reply, bool) {
	ctx, cancel := clock.Within(ctx, l.o.Env.Clock, upkeepWait)
	defer cancel()
	reply, err := l.o.Quorum.Submit(ctx, command)
	if err != nil {
		l.o.Log.Debug("a periodic task of the controller failed", "what", what, "error", err)
		return reply, false
	}
	summed := 0
	for _, r := range reply.Partitions {
		switch {
		case r.Code != kafka.ErrNone:
		case r.Message == "" && len(reply.Partitions) > 1:
			summed++
		default:
			l.o.Log.Info("the controller changes a partition", "what", what, "topic", r.Topic, "partition", r.Partition, "note", r.Message)
		}
	}
	if summed > 0 {
		l.o.Log.Info("the controller changes partitions", "what", what, "partitions", summed)
	}
	return reply, true
}
