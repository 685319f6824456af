package groupgaps

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
)

const (
	// sendInterval is the delay between rounds of TellRemovals requests. It batches the removals of one retention
	// pass into a few requests.
	sendInterval = 200 * time.Millisecond
	// retryDelay is the pause after a failed request.
	retryDelay = 500 * time.Millisecond
	// handlerTimeout is how long a broker works on a request, and requestTimeout is how long the sender waits for
	// the response.
	handlerTimeout = 2 * time.Second
	requestTimeout = 2 * handlerTimeout
)

// Partitions gives access to this broker's partitions. *broker.Broker implements it.
type Partitions interface {
	ByID(kafka.TopicID, kafka.PartitionIndex) (*partition.Partition, kafka.ErrorCode)
}

// Options holds the dependencies of a Notifier. All fields must be set before the first use.
type Options struct {
	Self       kafka.BrokerID
	Groups     *groupsvc.Coordinator
	Partitions Partitions
	Image      func() *meta.Image
	Send       func(ctx context.Context, to kafka.BrokerID, purpose peer.Purpose, request, response wire.Message) error
	Clock      clock.Clock
	Log        *slog.Logger
}

// Notifier sends one broker's TellRemovals and FindRests requests, and serves these requests for other brokers. It
// is safe for concurrent use.
type Notifier struct {
	Options
	outbox           outbox
	expiries         expiryQueue
	removed, expired chan struct{} // signalled when an entry is added to outbox or to expiries
}

// New returns a Notifier, which sends nothing until Run is called.
func New(o Options) *Notifier {
	return &Notifier{Options: o, removed: make(chan struct{}, 1), expired: make(chan struct{}, 1)}
}

// Listens implements partition.Listener.
func (c *Notifier) Listens() bool { return c.Image().TopicByName(kafka.OffsetsTopic) != nil }

// Removed implements partition.Listener.
func (c *Notifier) Removed(r partition.Removal) {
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

// OffsetsGone is the callback for groupsvc.Options.OffsetsGone. It queues expired offsets, so that the leaders are
// asked which records the groups had not read.
func (c *Notifier) OffsetsGone(list []group.Removed) {
	for _, x := range list {
		if x.Of.Cause == group.Due {
			id := kafka.TopicIDPartition{TopicID: x.Of.Topic.ID, Partition: x.Partition}
			c.expiries.add(expiredOffset{group: x.Of.Group, id: id, offset: x.Offset})
			clock.Signal(c.expired)
		}
	}
}

// Run sends the queued removals and the lookups for expired offsets until ctx is done.
func (c *Notifier) Run(ctx context.Context) {
	var all sync.WaitGroup
	all.Go(func() { whenKicked(ctx, c.expired, c.findUnread) })
	whenKicked(ctx, c.removed, c.sendRemovals)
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

// sendRemovals sends TellRemovals requests until the outbox is empty. Each request runs on its own goroutine, so
// that an unresponsive broker does not delay the others.
func (c *Notifier) sendRemovals(ctx context.Context) {
	var all sync.WaitGroup
	defer all.Wait()
	// Cancel leftover requests on return: after a coordinator has moved, the new broker may confirm while the
	// request to the old broker is still waiting.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for {
		var shards []meta.Partition
		if t := c.Image().TopicByName(kafka.OffsetsTopic); t != nil {
			shards = t.Partitions
		}
		requests, isEmpty := c.outbox.begin(shards)
		for _, t := range requests {
			all.Go(func() { c.sendRemovalsTo(ctx, t) })
		}
		if isEmpty || !clock.Wait(ctx, c.Clock, sendInterval, nil) {
			return
		}
	}
}

func (c *Notifier) sendRemovalsTo(ctx context.Context, t *removalsRequest) {
	defer c.outbox.end(t)
	response, _ := c.request(ctx, t.to, &t.request).(*wire.TellRemovalsResponse)
	if !c.outbox.applyResponse(t, response) {
		clock.Wait(ctx, c.Clock, retryDelay, nil)
	}
}

// findUnread drains the queue of expired offsets, and asks the leaders which records follow each offset. No gap is
// recorded for a topic that does not exist any more.
func (c *Notifier) findUnread(ctx context.Context) {
	for some := c.expiries.take(); len(some) > 0 && ctx.Err() == nil; some = c.expiries.take() {
		image, led := c.Image(), map[kafka.BrokerID][]expiredOffset{}
		for _, x := range some {
			if p, exists := image.Partition(x.id); exists {
				led[p.Leader] = append(led[p.Leader], x)
			}
		}
		var all sync.WaitGroup
		for leader, list := range led {
			all.Go(func() {
				if !c.findUnreadAt(ctx, leader, list) {
					clock.Wait(ctx, c.Clock, retryDelay, nil)
				}
			})
		}
		all.Wait()
	}
}

// findUnreadAt asks one leader about the expired offsets in `list`, and passes the replies to the group
// coordinator. It reports whether the leader replied for all offsets. The next expiry sweep repeats an unanswered
// offset.
func (c *Notifier) findUnreadAt(ctx context.Context, leader kafka.BrokerID, list []expiredOffset) bool {
	q := &wire.FindRestsRequest{}
	for _, x := range list {
		q.Partitions = append(q.Partitions,
			wire.FindRestsRequestPartition{TopicID: x.id.TopicID, Partition: int32(x.id.Partition), Offset: int64(x.offset)})
	}
	response, answered := c.request(ctx, leader, q).(*wire.FindRestsResponse)
	all := true
	var due []group.UnreadRange
	for i, x := range list {
		if !answered || len(response.Rests) != len(list) || response.Rests[i].To < 0 {
			all = false
			continue
		}
		found := response.Rests[i]
		due = append(due, group.UnreadRange{Group: x.group, ID: x.id, ExpiredOffset: x.offset, From: kafka.Offset(found.From),
			To: kafka.Offset(found.To)})
	}
	c.Groups.EndExpiry(due)
	return all
}

// request sends q to the broker `to`, or handles q locally if `to` is this broker. It returns nil if no response
// arrives.
func (c *Notifier) request(ctx context.Context, to kafka.BrokerID, q wire.Request) wire.Message {
	switch to {
	case kafka.NoBroker:
		return nil
	case c.Self:
		return c.Handle(ctx, q)
	}
	ctx, cancel := clock.Within(ctx, c.Clock, requestTimeout)
	defer cancel()
	response := wire.NewResponse(q.Key())
	if err := c.Send(ctx, to, peer.Notice, q, response); err != nil {
		c.Log.Debug("a broker has not answered", "broker", to, "request", wire.Name(q.Key()), "error", err)
		return nil
	}
	return response
}
