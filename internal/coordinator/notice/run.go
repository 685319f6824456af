package notice

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/coordinator/coord"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
)

const (
	// tellEvery gathers the removals of a pass of retention into a few requests.
	tellEvery = 200 * time.Millisecond
	// againAfter is the pause after a request that has failed.
	againAfter = 500 * time.Millisecond
	// answerLimit is how long a broker works on an answer, and askLimit how long the other one waits for it.
	answerLimit = 2 * time.Second
	askLimit    = 2 * answerLimit
)

// Partitions are those of this broker; *broker.Broker is the real one.
type Partitions interface {
	ByID(kafka.TopicID, kafka.PartitionIndex) (*partition.Partition, kafka.ErrorCode)
}

// Options are what a Courier is made of. All are set before its first use.
type Options struct {
	Self       kafka.BrokerID
	Groups     *coord.Coordinator
	Partitions Partitions
	Image      func() *meta.Image
	Send       func(ctx context.Context, to kafka.BrokerID, purpose peer.Purpose, request, response wire.Message) error
	Clock      clock.Clock
	Log        *slog.Logger
}

// Courier sends the requests of one broker, and answers those of others. It is safe for concurrent use.
type Courier struct {
	Options
	outbox           outbox
	expiries         expiries
	removed, expired chan struct{} // something was added
}

// New makes a courier. It sends nothing before Run.
func New(o Options) *Courier {
	return &Courier{Options: o, removed: make(chan struct{}, 1), expired: make(chan struct{}, 1)}
}

// Listens implements partition.Listener.
func (c *Courier) Listens() bool {
	image := c.Image()
	return image.FeatureLevel() >= meta.LevelUnread && image.TopicByName(kafka.OffsetsTopic) != nil
}

// Removed implements partition.Listener.
func (c *Courier) Removed(r partition.Removal) {
	cause := wire.MissedByRetention
	switch {
	case r.IsLoss:
		cause = wire.MissedByLoss
	case r.ByTrim:
		cause = wire.MissedByTrim
	}
	c.outbox.add(wire.TellRemovalsRequestRemoval{TopicID: r.ID.TopicID, Partition: int32(r.ID.Partition),
		From: int64(r.From), To: int64(r.To), Cause: int8(cause)})
	clock.Signal(c.removed)
}

// OffsetsGone is coord.Options.OffsetsGone.
func (c *Courier) OffsetsGone(list []group.Removed) {
	for _, x := range list {
		isDue := x.Of.Cause == group.Due
		lacksGap := x.Of.Cause == group.Expired && x.Offset >= 0 && c.Listens() && c.Image().FeatureLevel() < meta.LevelReach
		if isDue || lacksGap {
			id := kafka.TopicIDPartition{TopicID: x.Of.Topic.ID, Partition: x.Partition}
			c.expiries.add(expired{group: x.Of.Group, id: id, offset: x.Offset, isDue: isDue})
			clock.Signal(c.expired)
		}
	}
}

// Run sends until ctx ends.
func (c *Courier) Run(ctx context.Context) {
	var all sync.WaitGroup
	all.Go(func() { whenKicked(ctx, c.expired, c.findRests) })
	whenKicked(ctx, c.removed, c.tellAll)
	all.Wait()
}

func whenKicked(ctx context.Context, kicked <-chan struct{}, work func(context.Context)) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-kicked:
			work(ctx)
		}
	}
}

// tellAll empties the outbox. Each broker is told by a goroutine of its own, so that a silent one delays no other.
func (c *Courier) tellAll(ctx context.Context) {
	var all sync.WaitGroup
	defer all.Wait()
	ctx, cancel := context.WithCancel(ctx) // a coordinator that has moved may have answered before the broker that it has left
	defer cancel()
	for {
		var homes []meta.Partition
		if t := c.Image().TopicByName(kafka.OffsetsTopic); t != nil {
			homes = t.Partitions
		}
		tellings, isEmpty := c.outbox.begin(homes)
		for _, t := range tellings {
			all.Go(func() { c.tell(ctx, t) })
		}
		if isEmpty || !clock.Wait(ctx, c.Clock, tellEvery, nil) {
			return
		}
	}
}

func (c *Courier) tell(ctx context.Context, t *telling) {
	defer c.outbox.end(t)
	response, _ := c.ask(ctx, t.to, &t.request).(*wire.TellRemovalsResponse)
	if !c.outbox.take(t, response) {
		clock.Wait(ctx, c.Clock, againAfter, nil)
	}
}

// findRests empties the queue of expired offsets. Those of a topic that is gone leave no gap.
func (c *Courier) findRests(ctx context.Context) {
	for some := c.expiries.take(); len(some) > 0 && ctx.Err() == nil; some = c.expiries.take() {
		image, led := c.Image(), map[kafka.BrokerID][]expired{}
		for _, x := range some {
			if p, exists := image.Partition(x.id); exists {
				led[p.Leader] = append(led[p.Leader], x)
			}
		}
		var all sync.WaitGroup
		for leader, list := range led {
			all.Go(func() {
				if !c.findRestsAt(ctx, leader, list) {
					clock.Wait(ctx, c.Clock, againAfter, nil)
				}
			})
		}
		all.Wait()
	}
}

// findRestsAt reports whether the leader has answered for all. The others go back into the queue, unless they are due.
func (c *Courier) findRestsAt(ctx context.Context, leader kafka.BrokerID, list []expired) bool {
	q := &wire.FindRestsRequest{}
	for _, x := range list {
		q.Partitions = append(q.Partitions,
			wire.FindRestsRequestPartition{TopicID: x.id.TopicID, Partition: int32(x.id.Partition), Offset: int64(x.offset)})
	}
	response, answered := c.ask(ctx, leader, q).(*wire.FindRestsResponse)
	all := true
	var due []group.Rest
	for i, x := range list {
		if !answered || len(response.Rests) != len(list) || response.Rests[i].To < 0 {
			all = false
			if !x.isDue {
				c.expiries.add(x)
			}
			continue
		}
		found := response.Rests[i]
		rest := group.Rest{Group: x.group, ID: x.id, Behind: x.offset, From: kafka.Offset(found.From), To: kafka.Offset(found.To)}
		if x.isDue {
			due = append(due, rest)
		} else {
			c.Groups.NoteRest(rest)
		}
	}
	c.Groups.EndExpiry(due)
	return all
}

// ask has a broker answer, which may be this one. The response is nil if none has come.
func (c *Courier) ask(ctx context.Context, to kafka.BrokerID, q wire.Request) wire.Message {
	switch to {
	case kafka.NoBroker:
		return nil
	case c.Self:
		return c.Answer(ctx, q)
	}
	ctx, cancel := clock.Within(ctx, c.Clock, askLimit)
	defer cancel()
	response := wire.NewResponse(q.Key())
	if err := c.Send(ctx, to, peer.Notice, q, response); err != nil {
		c.Log.Debug("a broker has not answered", "broker", to, "request", wire.Name(q.Key()), "error", err)
		return nil
	}
	return response
}
