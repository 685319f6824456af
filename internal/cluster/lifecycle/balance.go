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

// returnsAtOnce is how many leaders move in one step, so that clients do not look for all their leaders at once.
const returnsAtOnce = 400

// Balance moves leaders back to the preferred replicas. The controller does that for all topics but __consumer_offsets. A move of
// one of those in the middle of a rebalance would begin that anew, and its members may wait for a session: so its leader, which
// coordinates the groups, chooses the moment.
type Balance struct {
	l       *Lifecycle
	changed chan struct{}

	// These are of its goroutine.
	homecoming     Homecoming
	others, groups []kafka.TopicPartition // to be moved

	mu          sync.Mutex
	unevenSince time.Time // zero: this broker led its share at the last look
}

func (b *Balance) run(ctx context.Context) {
	for b.l.pause(ctx, upkeepEvery, nil) {
		image, now := b.l.o.Quorum.Image(), b.l.o.Env.Clock.Now()
		due := b.homecoming.See(image, now, b.l.o.Settings().BalanceInterval)
		if !now.Before(due) {
			b.look(image, now)
		} else if len(b.others)+len(b.groups) == 0 {
			b.l.pause(ctx, due.Sub(now)-upkeepEvery, b.changed)
		}
		b.moveOthers(ctx)
		b.moveGroups(ctx)
	}
}

func (b *Balance) look(image *meta.Image, now time.Time) {
	b.homecoming.Looked(image, now)
	b.noteShare(image, now)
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

// moveOthers makes one step of the controller. What is refused waits for the next look.
func (b *Balance) moveOthers(ctx context.Context) {
	image := b.l.o.Quorum.Image()
	if len(b.others) == 0 || !b.l.leadsSeveral(image) {
		b.others = nil
		return
	}
	var full []kafka.BrokerID
	b.l.sessions.with(func(s *Sessions) { full = s.Full(image) })
	n := min(len(b.others), returnsAtOnce)
	step := slices.DeleteFunc(slices.Clone(b.others[:n]), func(tp kafka.TopicPartition) bool {
		p, can := returnable(image, tp)
		return !can || slices.Contains(full, p.Replicas[0])
	})
	if b.elect(ctx, step) {
		b.others = b.others[n:]
	}
}

// moveGroups gives back the first few partitions of groups that this broker leads, and in which no group is rebalancing.
func (b *Balance) moveGroups(ctx context.Context) {
	image := b.l.o.Quorum.Image()
	b.groups = slices.DeleteFunc(b.groups, func(tp kafka.TopicPartition) bool {
		p, can := returnable(image, tp)
		return !can || p.Leader != b.l.self
	})
	if len(b.groups) == 0 {
		return
	}
	quiet := b.l.o.QuietGroups()
	step := slices.DeleteFunc(slices.Clone(b.groups), func(tp kafka.TopicPartition) bool { return !slices.Contains(quiet, tp) })
	b.elect(ctx, step[:min(len(step), controller.MovesDefault)])
}

func returnable(image *meta.Image, tp kafka.TopicPartition) (p meta.Partition, can bool) {
	if t := image.TopicByName(tp.Topic); t != nil {
		p, can = t.Partition(tp.Partition)
	}
	return p, can && controller.CanReturn(image, p)
}

// elect reports whether the controller has decided on them.
func (b *Balance) elect(ctx context.Context, partitions []kafka.TopicPartition) bool {
	if len(partitions) == 0 { // to the controller, none means all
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

// Shortfall is how much less a broker leads than it should.
type Shortfall struct {
	Lent, Preferred int    // of the partitions that prefer it, others lead Lent
	Topic           string // of one of those
	For             time.Duration
}

// shortfallOf is zero unless others lead more than a tenth of what prefers the broker, which is Kafka's measure.
func shortfallOf(image *meta.Image, id kafka.BrokerID) Shortfall {
	s := Shortfall{Preferred: image.ShareOf(id).Preferred}
	for t, p := range image.Unsettled() {
		if t.Deleted == nil && p.Replicas[0] == id && p.Leader != id && p.Leader != kafka.NoBroker {
			s.Lent, s.Topic = s.Lent+1, t.Name
		}
	}
	if s.Lent*10 <= s.Preferred || image.IsDemoted(id) {
		return Shortfall{}
	}
	return s
}

func (b *Balance) noteShare(image *meta.Image, now time.Time) {
	isUneven := shortfallOf(image, b.l.self).Lent > 0
	b.mu.Lock()
	defer b.mu.Unlock()
	if !isUneven {
		b.unevenSince = time.Time{}
	} else if b.unevenSince.IsZero() {
		b.unevenSince = now
	}
}

// unevenLimit is how long leaders may take to move back before health tells, at least.
const unevenLimit = 10 * time.Minute

// Uneven is this broker's shortfall if that has lasted, and zero otherwise.
func (b *Balance) Uneven() Shortfall {
	b.mu.Lock()
	since := b.unevenSince
	b.mu.Unlock()
	lasted := b.l.o.Env.Clock.Since(since)
	if since.IsZero() || lasted < max(unevenLimit, 2*b.l.o.Settings().BalanceInterval) {
		return Shortfall{}
	}
	s := shortfallOf(b.l.o.Quorum.Image(), b.l.self)
	s.For = lasted
	return s
}
