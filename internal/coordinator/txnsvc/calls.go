package txnsvc

import (
	"context"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/coordruntime"
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/txn"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/purgatory"
)

// callTimeout limits the wait for a shard's reply, in case the caller's context has no earlier deadline.
const callTimeout = time.Minute

// Call is a client request that has been passed to a shard. Wait returns the reply.
type Call struct {
	c      *Coordinator
	from   txn.Client
	id     string // the transactional id
	submit func(*shard, *purgatory.Waiter, txn.Client) *coordruntime.Ticket
	shard  *shard
	waiter arrivals
	ticket *coordruntime.Ticket
}

func (c *Coordinator) call(from txn.Client, id string, hand func(*shard, *purgatory.Waiter, txn.Client) *coordruntime.Ticket) *Call {
	call := &Call{c: c, from: from, id: id, submit: hand}
	call.begin()
	return call
}

func (call *Call) begin() {
	call.waiter = expect(1)
	call.shard = call.c.host.ShardOf(call.id)
	call.ticket = call.submit(call.shard, call.waiter.Waiter, call.from)
}

// Wait blocks until the state machine replies, and returns the reply and its error code. If there is no reply, the
// code makes the client retry or look up the coordinator again. Wait calls `draw` to allocate a producer id if the
// machine needs one.
func (call *Call) Wait(ctx context.Context, draw func(context.Context) (kafka.ProducerID, error)) (reply any, code kafka.ErrorCode) {
	for {
		call.waiter.await(ctx, call.c.o.Clock, callTimeout)
		o := outcomeOf(call.ticket, kafka.ErrNotCoordinator)
		switch code := codeIn(o); {
		case isFatalForProducer(code) && call.c.mayBeDeposed(ctx, call.id, call.shard.Epoch()):
			return nil, kafka.ErrNotCoordinator
		case code != txn.ErrNeedsProducerID:
			return o.Value, code
		}
		id, err := draw(ctx)
		if err != nil {
			call.c.o.Log.Warn("no producer ids", "error", err)
			return nil, kafka.ErrCoordinatorLoadInProgress // every client retries on this error
		}
		call.from.Fresh = &id
		call.begin()
	}
}

func codeIn(o coordruntime.Outcome) kafka.ErrorCode {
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

// InitProducerID starts handling an InitProducerId request that has a transactional id. Call.Wait returns a
// *wire.InitProducerIDResponse.
func (c *Coordinator) InitProducerID(from txn.Client, q *wire.InitProducerIDRequest) *Call {
	return c.call(from, *q.TransactionalID, func(s *shard, w *purgatory.Waiter, from txn.Client) *coordruntime.Ticket {
		return s.Call(w, func(m *txn.Machine, now kafka.Timestamp, id effect.CallID) txn.Effects {
			return m.InitProducerID(now, id, from, q)
		})
	})
}

// AddPartitions starts handling an AddPartitionsToTxn or AddOffsetsToTxn request. Call.Wait returns a
// *txn.Admission, and never needs to allocate a producer id.
func (c *Coordinator) AddPartitions(from txn.Client, q txn.AddRequest) *Call {
	return c.call(from, q.TransactionalID, func(s *shard, w *purgatory.Waiter, from txn.Client) *coordruntime.Ticket {
		return s.Call(w, func(m *txn.Machine, now kafka.Timestamp, id effect.CallID) txn.Effects {
			return m.AddPartitions(now, id, from, q)
		})
	})
}

// EndTxn starts handling an EndTxn request. Call.Wait returns a *wire.EndTxnResponse.
func (c *Coordinator) EndTxn(from txn.Client, q *wire.EndTxnRequest) *Call {
	id := q.TransactionalID
	from.Truncated = func(p txn.Partition) bool {
		truncated := c.truncated(p)
		if truncated {
			c.o.Log.Warn("a commit is refused: a partition has lost records since it joined the transaction, which can only abort",
				"transactional_id", id, "topic", p.Topic, "partition", p.Index)
		}
		return truncated
	}
	return c.call(from, q.TransactionalID, func(s *shard, w *purgatory.Waiter, from txn.Client) *coordruntime.Ticket {
		return s.Call(w, func(m *txn.Machine, now kafka.Timestamp, id effect.CallID) txn.Effects {
			return m.EndTxn(now, id, from, q)
		})
	})
}

// WasAbortedByOperator reports whether an operator has aborted the newest transaction of a transactional id, and that
// transaction belongs to the producer p. It returns false if this broker is not the id's coordinator.
func (c *Coordinator) WasAbortedByOperator(id string, p txn.Producer) (was bool) {
	c.host.ShardOf(id).Inspect(func(m *txn.Machine) { was = m.WasAbortedByOperator(id, p) })
	return was
}

// truncated reports whether a forced recovery may have removed records from partition p since p was added to its
// transaction.
func (c *Coordinator) truncated(p txn.Partition) bool {
	state, known := c.o.Image().Partition(kafka.TopicIDPartition{TopicID: p.ID, Partition: p.Index})
	return known && state.Forced.LostAt() > p.LeaderEpoch
}

// PartitionIn returns the txn.Partition, with the current leader epoch, for a partition of topic t. `known` is
// false if t is nil or has no such partition.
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

// Describe handles one transactional id of a DescribeTransactions request.
func (c *Coordinator) Describe(ctx context.Context, id string) (txn.Description, kafka.ErrorCode) {
	return read(ctx, c, c.host.ShardOf(id), func(m *txn.Machine) effect.Read[txn.Description] { return m.Describe(id) })
}

// List handles a ListTransactions request. If any shard is unavailable, List returns an error, because a client
// would mistake a partial list for a complete one. `listed` holds the partitions that the list covers.
func (c *Coordinator) List(ctx context.Context, filter txn.Filter) (all []txn.Description, listed []int32, code kafka.ErrorCode) {
	if c.host.Offline() > 0 {
		return nil, nil, kafka.ErrCoordinatorNotAvailable
	}
	if len(c.host.Unloaded(c.o.Self)) > 0 {
		return nil, nil, kafka.ErrCoordinatorLoadInProgress
	}
	quick := filter.WithoutPattern() // matching a pattern may take seconds, so it is done outside the shard's lock
	for _, s := range c.host.Shards() {
		some, code := read(ctx, c, s, func(m *txn.Machine) effect.Read[[]txn.Description] { return m.List(quick) })
		if code != kafka.ErrNone {
			// This is the only error code on which every client retries at the same broker.
			return nil, nil, kafka.ErrCoordinatorLoadInProgress
		}
		all = append(all, slices.DeleteFunc(some, func(d txn.Description) bool { return !filter.Matches(d.TransactionalID) })...)
		listed = append(listed, int32(s.Index()))
	}
	return all, listed, kafka.ErrNone
}

// read runs the read-only function `ask` on a shard's state machine, and returns the result once the records that
// it depends on are committed.
func read[T any](ctx context.Context, c *Coordinator, s *shard, ask func(*txn.Machine) effect.Read[T]) (value T, code kafka.ErrorCode) {
	w := expect(1)
	t := coordruntime.Read(s, w.Waiter, ask)
	w.await(ctx, c.o.Clock, callTimeout)
	o := outcomeOf(t, kafka.ErrNotCoordinator)
	if o.Code != kafka.ErrNone {
		return value, o.Code
	}
	return o.Value.(T), kafka.ErrNone
}
