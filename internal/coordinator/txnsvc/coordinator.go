package txnsvc

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/coordinator/coordruntime"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/coordinator/txn"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/invariant"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/broker"
	"holdfast/internal/replication/purgatory"
)

const (
	// handlerTimeout limits how long a request from another broker waits on this broker. The limit is short because
	// later requests on the same connection wait as well.
	handlerTimeout = 100 * time.Millisecond
	// requestTimeout is how long this broker waits for another broker's response.
	requestTimeout = time.Second
	// heapMax limits the memory of the state machines of all partitions of __transaction_state together. It is
	// enough for about a million transactional ids.
	heapMax = 512 << 20
	// memoryShare makes the state machines reject new transactional ids above 1/memoryShare of Options.Memory, if
	// the process has a memory limit.
	memoryShare = 8
)

// Options holds the dependencies of a Coordinator. All fields must be set.
type Options struct {
	Self   kafka.BrokerID
	Broker *broker.Broker
	Groups *groupsvc.Coordinator
	Image  func() *meta.Image
	// Submit sends a command to the active controller and returns the controller's decision.
	Submit func(context.Context, controller.Command) (controller.Reply, error)
	// Send sends a request to another broker and waits for the response.
	Send func(ctx context.Context, to kafka.BrokerID, purpose peer.Purpose, request, response wire.Message) error
	// Flush starts a flush round, which makes appended records durable. It must not block.
	Flush func()
	// Accepted returns the number of the most recently accepted client connection.
	Accepted func() uint64
	Clock    clock.Clock
	Log      *slog.Logger
	// Memory is the memory limit of the process in bytes, or 0 if there is no limit.
	Memory int64
}

type shard = coordruntime.Shard[*txn.Machine, txn.Marker]

// Coordinator is the transaction coordinator for the partitions of __transaction_state that this broker leads. It
// is safe for concurrent use.
type Coordinator struct {
	o          Options
	host       *coordruntime.Host[*txn.Machine, txn.Marker]
	sender     *sender
	leader     leader
	inspector  *Inspector
	decisions  decisionCounts
	reconciled chan struct{}

	stop  context.CancelFunc
	group sync.WaitGroup
}

// New returns a coordinator that has loaded no transactions yet. It does nothing until Start is called.
func New(o Options) *Coordinator {
	c := &Coordinator{o: o, reconciled: make(chan struct{}, 1)}
	c.host = coordruntime.New(coordruntime.Options[*txn.Machine, txn.Marker]{Topic: kafka.TransactionsTopic, Noun: "transactions",
		Broker: o.Broker, Image: o.Image, Submit: o.Submit, Wall: o.Broker.Confirmer().Stamp, Clock: o.Clock, Log: o.Log,
		TrustedNow: o.Broker.Confirmer().Now, New: c.newMachine, Act: c.act})
	c.sender = newSender(c)
	c.leader = leader{o: &c.o, partitions: o.Broker}
	c.inspector = &Inspector{c: c, kick: make(chan struct{}, 1)}
	return c
}

// Reconciled notifies the coordinator that this broker's partitions or their leaders may have changed. It never
// blocks.
func (c *Coordinator) Reconciled() {
	c.host.Reconciled()
	c.inspector.noticeRecovery()
	clock.Signal(c.reconciled)
}

// Inspector returns this broker's Inspector, which finds and ends hanging transactions.
func (c *Coordinator) Inspector() *Inspector { return c.inspector }

func (c *Coordinator) newMachine(s *shard) *txn.Machine {
	settings, topic := c.o.Broker.Settings().Transactions, s.Partition().Config()
	shards := 1
	if t := c.o.Image().TopicByName(kafka.TransactionsTopic); t != nil {
		shards = len(t.Partitions)
	}
	return txn.New(txn.Settings{MaxTimeout: settings.MaxTimeout, IDExpiration: settings.IDExpiration,
		MaxBatchBytes: int(min(int64(topic.MaxMessageBytes), topic.SegmentBytes)), MaxBytes: heapMax / shards,
		NewIDBytes: int(c.o.Memory / memoryShare / int64(shards)),
		Epoch:      s.Epoch(), TruncatedAt: s.Forced().LostAt(), RecoveredAt: s.Forced().RecoveredAt(),
		FirstConnection: c.o.Accepted() + 1})
}

// act counts the transactions whose decision has just been committed, and queues their markers for sending.
func (c *Coordinator) act(s *shard, markers []txn.Marker) {
	for i := range markers {
		markers[i].Load = s.Load()
		c.decisions.note(c.o.Log, &markers[i])
	}
	c.sender.add(s.Index(), markers)
}

// Handle serves a WriteMarkers, VerifyTransaction or FindTransactions request from a broker.
func (c *Coordinator) Handle(ctx context.Context, request wire.Request) wire.Message {
	switch q := request.(type) {
	case *wire.WriteMarkersRequest:
		return c.leader.write(ctx, q)
	case *wire.VerifyTransactionRequest:
		return c.verify(ctx, q)
	case *wire.FindTransactionsRequest:
		return c.find(ctx, q)
	}
	invariant.Check(false, "%T is not about transactions", request)
	return nil
}

// requestBroker sends q to the broker `to`, or handles q locally if `to` is this broker. It returns nil if no
// response arrives.
func requestBroker[R wire.Message](ctx context.Context, c *Coordinator, to kafka.BrokerID, purpose peer.Purpose,
	q wire.Request) (response R) {
	if to == c.o.Self {
		return c.Handle(ctx, q).(R)
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	out := wire.NewResponse(q.Key())
	if err := c.o.Send(ctx, to, purpose, q, out); err != nil {
		c.o.Log.Debug("a broker has not answered", "broker", to, "request", wire.Name(q.Key()), "error", err)
		return response
	}
	return out.(R)
}

// arrivals wraps a purgatory.Waiter with a channel, so that a goroutine can block until all expected arrivals have
// happened.
type arrivals struct {
	*purgatory.Waiter
	all chan struct{}
}

// expect returns a waiter that completes after n arrivals.
func expect(n int) arrivals {
	all := make(chan struct{})
	return arrivals{Waiter: purgatory.New(n+1, func() { close(all) }), all: all}
}

// await blocks until all arrivals have happened, `limit` has passed, or ctx is done. It must be called only once.
func (a arrivals) await(ctx context.Context, by clock.Clock, limit time.Duration) {
	a.Arrive()
	if !a.Done() {
		clock.Wait(ctx, by, limit, a.all)
		a.Finish()
	}
}

// outcomeOf returns the outcome of the ticket t. If the call is still waiting, outcomeOf abandons the call and
// returns the error code `late`.
func outcomeOf(t *coordruntime.Ticket, late kafka.ErrorCode) coordruntime.Outcome {
	o, ok := t.Outcome()
	if !ok {
		t.Abandon()
		return coordruntime.Outcome{Code: late}
	}
	return o
}
