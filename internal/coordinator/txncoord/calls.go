package txncoord

import (
	"context"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/host"
	"holdfast/internal/coordinator/txn"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/purgatory"
)

// callLimit bounds the wait for a shard where the caller's context does not.
const callLimit = time.Minute

// Call is a client's request that a shard has been given.
type Call struct {
	c      *Coordinator
	from   txn.Client
	id     string // the transactional one
	hand   func(*shard, *purgatory.Waiter, txn.Client) *host.Ticket
	shard  *shard
	waiter arrivals
	ticket *host.Ticket
}

func (c *Coordinator) call(from txn.Client, id string, hand func(*shard, *purgatory.Waiter, txn.Client) *host.Ticket) *Call {
	call := &Call{c: c, from: from, id: id, hand: hand}
	call.begin()
	return call
}

func (call *Call) begin() {
	call.waiter = expect(1)
	call.shard = call.c.host.ShardOf(call.id)
	call.ticket = call.hand(call.shard, call.waiter.Waiter, call.from)
}

// Wait returns the machine's reply and the code in it; without a reply, a code that sends the client back to
// FindCoordinator. draw gives a new producer id, if the machine needs one.
func (call *Call) Wait(ctx context.Context, draw func(context.Context) (kafka.ProducerID, error)) (reply any, code kafka.ErrorCode) {
	for {
		call.waiter.await(ctx, call.c.o.Clock, callLimit)
		o := outcomeOf(call.ticket, kafka.ErrNotCoordinator)
		switch code := codeIn(o); {
		case endsProducer(code) && call.c.mayBeDeposed(ctx, call.id, call.shard.Epoch()):
			return nil, kafka.ErrNotCoordinator
		case code != txn.ErrNeedsProducerID:
			return o.Value, code
		}
		id, err := draw(ctx)
		if err != nil {
			call.c.o.Log.Warn("no producer ids", "error", err)
			return nil, kafka.ErrCoordinatorLoadInProgress // retriable for every client
		}
		call.from.Fresh = &id
		call.begin()
	}
}

func codeIn(o host.Outcome) kafka.ErrorCode {
	switch reply := o.Value.(type) {
	case *wire.InitProducerIDResponse:
		return kafka.ErrorCode(reply.ErrorCode)
	case *wire.EndTxnResponse:
		return kafka.ErrorCode(reply.ErrorCode)
	case *txn.Admission:
		return reply.Code
	}
	return o.Code
}

// InitProducerID handles a request with a transactional id: *wire.InitProducerIDResponse.
func (c *Coordinator) InitProducerID(from txn.Client, q *wire.InitProducerIDRequest) *Call {
	return c.call(from, *q.TransactionalID, func(s *shard, w *purgatory.Waiter, from txn.Client) *host.Ticket {
		return s.Call(w, func(m *txn.Machine, now kafka.Timestamp, id effect.CallID) txn.Effects {
			return m.InitProducerID(now, id, from, q)
		})
	})
}

// AddPartitions handles AddPartitionsToTxn and AddOffsetsToTxn: *txn.Admission. It needs no producer id.
func (c *Coordinator) AddPartitions(from txn.Client, q txn.AddRequest) *Call {
	return c.call(from, q.TransactionalID, func(s *shard, w *purgatory.Waiter, from txn.Client) *host.Ticket {
		return s.Call(w, func(m *txn.Machine, now kafka.Timestamp, id effect.CallID) txn.Effects {
			return m.AddPartitions(now, id, from, q)
		})
	})
}

// EndTxn handles EndTxn: *wire.EndTxnResponse.
func (c *Coordinator) EndTxn(from txn.Client, q *wire.EndTxnRequest) *Call {
	id := q.TransactionalID
	from.Truncated = func(p txn.Partition) bool {
		cut := c.truncated(p)
		if cut {
			c.o.Log.Warn("a commit is refused: a partition has lost records since it joined the transaction, which can only abort",
				"transactional_id", id, "topic", p.Topic, "partition", p.Index)
		}
		return cut
	}
	return c.call(from, q.TransactionalID, func(s *shard, w *purgatory.Waiter, from txn.Client) *host.Ticket {
		return s.Call(w, func(m *txn.Machine, now kafka.Timestamp, id effect.CallID) txn.Effects {
			return m.EndTxn(now, id, from, q)
		})
	})
}

// truncated reports whether a partition may have lost records since it joined a transaction.
func (c *Coordinator) truncated(p txn.Partition) bool {
	state, known := c.o.Image().Partition(kafka.TopicIDPartition{TopicID: p.ID, Partition: p.Index})
	return known && state.Forced.LostAt() > p.LeaderEpoch
}

// PartitionIn is a partition of a topic as a transaction keeps it. The topic may be nil.
func PartitionIn(t *meta.Topic, index kafka.PartitionIndex) (p txn.Partition, known bool) {
	if t == nil {
		return p, false
	}
	state, known := t.Partition(index)
	if !known {
		return p, false
	}
	return txn.Partition{Topic: t.Name, ID: t.ID, Index: index, LeaderEpoch: state.LeaderEpoch}, true
}

// Describe handles one id of DescribeTransactions.
func (c *Coordinator) Describe(ctx context.Context, id string) (txn.Description, kafka.ErrorCode) {
	return read(ctx, c, c.host.ShardOf(id), func(m *txn.Machine) effect.Read[txn.Description] { return m.Describe(id) })
}

// List handles ListTransactions. If a shard does not answer, nothing is listed: the list would be wrong, not short.
func (c *Coordinator) List(ctx context.Context, filter txn.Filter) (all []txn.Description, code kafka.ErrorCode) {
	if c.host.Offline() > 0 {
		return nil, kafka.ErrCoordinatorNotAvailable
	}
	if len(c.host.Unloaded(c.o.Self)) > 0 {
		return nil, kafka.ErrCoordinatorLoadInProgress
	}
	quick := filter.WithoutPattern() // a pattern may take seconds, and is matched outside the shard's lock
	for _, s := range c.host.Shards() {
		some, code := read(ctx, c, s, func(m *txn.Machine) effect.Read[[]txn.Description] { return m.List(quick) })
		if code != kafka.ErrNone {
			return nil, kafka.ErrCoordinatorLoadInProgress // the only one at which every client asks this broker again
		}
		all = append(all, slices.DeleteFunc(some, func(d txn.Description) bool { return !filter.Matches(d.TransactionalID) })...)
	}
	return all, kafka.ErrNone
}

// read returns what a machine knows, once that is committed.
func read[T any](ctx context.Context, c *Coordinator, s *shard, ask func(*txn.Machine) effect.Read[T]) (value T, code kafka.ErrorCode) {
	w := expect(1)
	t := host.Read(s, w.Waiter, ask)
	w.await(ctx, c.o.Clock, callLimit)
	o := outcomeOf(t, kafka.ErrNotCoordinator)
	if o.Code != kafka.ErrNone {
		return value, o.Code
	}
	return o.Value.(T), kafka.ErrNone
}
