package txncoord

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/coordinator/coord"
	"holdfast/internal/coordinator/host"
	"holdfast/internal/coordinator/txn"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/invariant"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/broker"
	"holdfast/internal/replication/purgatory"
)

const (
	// answerWithin is how long a request of another broker waits here. Those behind it on the connection wait as well.
	answerWithin = 100 * time.Millisecond
	// askLimit is how long this broker waits for such an answer.
	askLimit = time.Second
	// heapMax is what the machines of all partitions may hold together, which is about a million ids.
	heapMax = 512 << 20
	// memoryShare is the part of a limited memory, one in so many, above which they take no new ids.
	memoryShare = 8
)

// Options are what a coordinator is made of. All fields are set.
type Options struct {
	Self   kafka.BrokerID
	Broker *broker.Broker
	Groups *coord.Coordinator
	Image  func() *meta.Image
	// Submit has the controller of the cluster decide on a command, wherever it is.
	Submit func(context.Context, controller.Command) (controller.Reply, error)
	// Send asks another broker.
	Send func(ctx context.Context, to kafka.BrokerID, purpose peer.Purpose, request, response wire.Message) error
	// Flush has a flush round begun. It never waits.
	Flush func()
	// Accepted is the number of the newest connection of a client.
	Accepted func() uint64
	Clock    clock.Clock
	Log      *slog.Logger
	// Memory is the most that the process may use, in bytes; 0: as much as there is.
	Memory int64
}

type shard = host.Shard[*txn.Machine, txn.Marker]

// Coordinator holds the transactions of the partitions that are led here. It is safe for concurrent use.
type Coordinator struct {
	o          Options
	host       *host.Host[*txn.Machine, txn.Marker]
	sender     *sender
	leader     leader
	inspector  *Inspector
	ended      endings
	reconciled chan struct{}

	stop  context.CancelFunc
	group sync.WaitGroup
}

// New makes a coordinator without transactions. Start begins its work.
func New(o Options) *Coordinator {
	c := &Coordinator{o: o, reconciled: make(chan struct{}, 1)}
	c.host = host.New(host.Options[*txn.Machine, txn.Marker]{Topic: kafka.TransactionsTopic, Noun: "transactions",
		Broker: o.Broker, Image: o.Image, Submit: o.Submit, Wall: o.Broker.Confirmer().Stamp, Clock: o.Clock, Log: o.Log,
		Judge: o.Broker.Confirmer().Now, New: c.newMachine, Act: c.act})
	c.sender = newSender(c)
	c.leader = leader{o: &c.o, partitions: o.Broker}
	c.inspector = &Inspector{c: c, kick: make(chan struct{}, 1)}
	return c
}

// Reconciled tells that the partitions here may have changed. It never waits.
func (c *Coordinator) Reconciled() {
	c.host.Reconciled()
	c.inspector.noticeRecovery()
	clock.Signal(c.reconciled)
}

// Inspector is the one of this broker.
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

// act sends the markers of decisions that are committed.
func (c *Coordinator) act(s *shard, markers []txn.Marker) {
	for i := range markers {
		markers[i].Load = s.Load()
		c.ended.note(c.o.Log, &markers[i])
	}
	c.sender.add(s.Index(), markers)
}

// Answer answers a WriteMarkers, VerifyTransaction or FindTransactions of a broker.
func (c *Coordinator) Answer(ctx context.Context, request wire.Request) wire.Message {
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

// ask has a broker answer one of these, which may be this broker. The response is nil if none has come.
func ask[R wire.Message](ctx context.Context, c *Coordinator, to kafka.BrokerID, purpose peer.Purpose, q wire.Request) (response R) {
	if to == c.o.Self {
		return c.Answer(ctx, q).(R)
	}
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	out := wire.NewResponse(q.Key())
	if err := c.o.Send(ctx, to, purpose, q, out); err != nil {
		c.o.Log.Debug("a broker has not answered", "broker", to, "request", wire.Name(q.Key()), "error", err)
		return response
	}
	return out.(R)
}

// arrivals is a waiter that a goroutine can wait for.
type arrivals struct {
	*purgatory.Waiter
	all chan struct{}
}

// expect makes one for n arrivals.
func expect(n int) arrivals {
	all := make(chan struct{})
	return arrivals{Waiter: purgatory.New(n+1, func() { close(all) }), all: all}
}

// await waits for them, until the limit or the end of ctx. It is called once.
func (a arrivals) await(ctx context.Context, by clock.Clock, limit time.Duration) {
	a.Arrive()
	if !a.Done() {
		clock.Wait(ctx, by, limit, a.all)
		a.Finish()
	}
}

// outcomeOf is what became of a call. One that still waits is given up, with the code late.
func outcomeOf(t *host.Ticket, late kafka.ErrorCode) host.Outcome {
	o, ok := t.Outcome()
	if !ok {
		t.Abandon()
		return host.Outcome{Code: late}
	}
	return o
}
