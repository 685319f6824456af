package lifecycle

import (
	"context"
	"slices"
	"sync"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// electionBatchSize is the maximum number of preferred leader elections in one step, so that clients do not have to
// rediscover all their leaders at once.
const electionBatchSize = 400

// LeaderBalancer moves partition leadership back to the preferred replicas. The active controller does so for all
// topics except __consumer_offsets. For that topic the current leader, which is the group coordinator, chooses the
// moment: a leader change during a group rebalance would restart the rebalance, and the members might wait for a
// session timeout.
type LeaderBalancer struct {
	l       *Lifecycle
	changed chan struct{}

	// The timer and the two lists below are used only by the goroutine of LeaderBalancer.run.
	timer PreferredLeaderTimer
	// Partitions that await a preferred leader election. `groups` has those of __consumer_offsets, and `others` has
	// the rest.
	others, groups []kafka.TopicPartition

	mu sync.Mutex
	// imbalancedSince is when a scan first found that this broker leads too few partitions. It is zero if the last
	// scan found no imbalance.
	imbalancedSince time.Time
}

func (b *LeaderBalancer) run(ctx context.Context) {
	for b.l.pause(ctx, upkeepEvery, nil) {
		image, now := b.l.o.Quorum.Image(), b.l.o.Env.Clock.Now()
		due := b.timer.NextScan(image, now, b.l.o.Settings().BalanceInterval)
		if !now.Before(due) {
			b.scan(image, now)
		} else if len(b.others)+len(b.groups) == 0 {
			b.l.pause(ctx, due.Sub(now)-upkeepEvery, b.changed)
		}
		b.electOrdinary(ctx)
		b.electOffsetsTopic(ctx)
	}
}

func (b *LeaderBalancer) scan(image *meta.Image, now time.Time) {
	b.timer.RecordScan(image, now)
	b.recordImbalance(image, now)
	b.others, b.groups = nil, nil
	if !b.l.o.Settings().BalanceLeaders {
		return
	}
	isController := b.l.leadsSeveral(image)
	for t, p := range image.Unsettled() {
		switch tp := (kafka.TopicPartition{Topic: t.Name, Partition: p.Index}); {
		case t.Deleted != nil || !controller.CanReturn(image, p):
		case t.Name == kafka.OffsetsTopic:
			b.groups = append(b.groups, tp)
		case isController:
			b.others = append(b.others, tp)
		}
	}
}

// electOrdinary runs one batch of preferred leader elections for topics other than __consumer_offsets, if this node
// is the active controller. Partitions whose election is refused are tried again after the next scan.
func (b *LeaderBalancer) electOrdinary(ctx context.Context) {
	image := b.l.o.Quorum.Image()
	if len(b.others) == 0 || !b.l.leadsSeveral(image) {
		b.others = nil
		return
	}
	var full []kafka.BrokerID
	b.l.sessions.with(func(s *Sessions) { full = s.Full(image) })
	n := min(len(b.others), electionBatchSize)
	step := slices.DeleteFunc(slices.Clone(b.others[:n]), func(tp kafka.TopicPartition) bool {
		p, can := canElectPreferred(image, tp)
		return !can || slices.Contains(full, p.Replicas[0])
	})
	if b.elect(ctx, step) {
		b.others = b.others[n:]
	}
}

// electOffsetsTopic requests preferred leader elections for a few of the __consumer_offsets partitions that this
// broker leads. It skips partitions in which a group is rebalancing.
func (b *LeaderBalancer) electOffsetsTopic(ctx context.Context) {
	image := b.l.o.Quorum.Image()
	b.groups = slices.DeleteFunc(b.groups, func(tp kafka.TopicPartition) bool {
		p, can := canElectPreferred(image, tp)
		return !can || p.Leader != b.l.self
	})
	if len(b.groups) == 0 {
		return
	}
	quiet := b.l.o.QuietGroups()
	step := slices.DeleteFunc(slices.Clone(b.groups), func(tp kafka.TopicPartition) bool { return !slices.Contains(quiet, tp) })
	b.elect(ctx, step[:min(len(step), controller.MovesDefault)])
}

func canElectPreferred(image *meta.Image, tp kafka.TopicPartition) (p meta.Partition, can bool) {
	if t := image.TopicByName(tp.Topic); t != nil {
		p, can = t.Partition(tp.Partition)
	}
	return p, can && controller.CanReturn(image, p)
}

// elect asks the controller for a preferred leader election of the partitions. It reports whether the controller
// processed the request, even if some elections were refused.
func (b *LeaderBalancer) elect(ctx context.Context, partitions []kafka.TopicPartition) bool {
	if len(partitions) == 0 { // The controller would read an empty list as "all partitions".
		return true
	}
	ctx, cancel := clock.Within(ctx, b.l.o.Env.Clock, upkeepWait)
	defer cancel()
	reply, err := b.l.o.Quorum.Submit(ctx, controller.ElectLeaders{Partitions: partitions, Kind: controller.ElectPreferred})
	if err != nil {
		b.l.o.Log.Debug("leaders do not move back yet", "error", err)
		return false
	}
	moved := slices.DeleteFunc(reply.Partitions, func(r controller.PartitionResult) bool { return r.Code != kafka.ErrNone })
	if len(moved) > 0 {
		b.l.o.Log.Info("leaders have moved back to the preferred replicas", "partitions", len(moved), "first", moved[0].Topic)
	}
	return true
}

// LeaderImbalance describes a broker that leads too few of the partitions for which it is the preferred leader.
type LeaderImbalance struct {
	// The broker is the preferred leader of `Preferred` partitions, and other brokers lead `LedByOthers` of these.
	LedByOthers, Preferred int
	Topic                  string // Topic is the topic of one partition that another broker leads, as an example.
	For                    time.Duration
}

// leaderImbalanceOf returns the broker's leader imbalance if other brokers lead more than 10 % of its preferred
// partitions, which is Kafka's threshold. It returns the zero value otherwise, and for a demoted broker.
func leaderImbalanceOf(image *meta.Image, id kafka.BrokerID) LeaderImbalance {
	s := LeaderImbalance{Preferred: image.LoadOf(id).Preferred}
	for t, p := range image.Unsettled() {
		if t.Deleted == nil && p.Replicas[0] == id && p.Leader != id && p.Leader != kafka.NoBroker {
			s.LedByOthers, s.Topic = s.LedByOthers+1, t.Name
		}
	}
	if s.LedByOthers*10 <= s.Preferred || image.IsDemoted(id) {
		return LeaderImbalance{}
	}
	return s
}

func (b *LeaderBalancer) recordImbalance(image *meta.Image, now time.Time) {
	isUneven := leaderImbalanceOf(image, b.l.self).LedByOthers > 0
	b.mu.Lock()
	defer b.mu.Unlock()
	if !isUneven {
		b.imbalancedSince = time.Time{}
	} else if b.imbalancedSince.IsZero() {
		b.imbalancedSince = now
	}
}

// imbalanceWarnAfter is the minimum time that a leader imbalance must last before the health check reports it.
const imbalanceWarnAfter = 10 * time.Minute

// Imbalance returns this broker's leader imbalance if it has lasted for both imbalanceWarnAfter and two balance
// intervals. Otherwise it returns the zero value.
func (b *LeaderBalancer) Imbalance() LeaderImbalance {
	b.mu.Lock()
	since := b.imbalancedSince
	b.mu.Unlock()
	lasted := b.l.o.Env.Clock.Since(since)
	if since.IsZero() || lasted < max(imbalanceWarnAfter, 2*b.l.o.Settings().BalanceInterval) {
		return LeaderImbalance{}
	}
	s := leaderImbalanceOf(b.l.o.Quorum.Image(), b.l.self)
	s.For = lasted
	return s
}
