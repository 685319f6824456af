package txnsvc

// Goal: no transaction waits for an unrelated one, although a connection between brokers returns responses in
// order.
//
// Method: two brokers run under a fake clock. Each coordinates producers whose partitions the other leads, so
// markers and verifications flow both ways. A seed determines each request's delay. In some runs one partition's
// follower is unresponsive.

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/coordinator/coordruntime/runtimetest"
	"holdfast/internal/coordinator/txn"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/tests/harness/sizetest"
)

const (
	// round is the time that followers take to replicate and commit a record.
	round = 5 * time.Millisecond
	// pairProducers is the number of producers. Producer n writes to partition n.
	pairProducers = 4
)

var pairTopic = kafka.TopicID{1}

// wiring selects deliberate faults in the brokers. The zero value has none.
type wiring struct {
	oneConnection bool // all request types share one connection
	leaderWaits   bool // the leader responds only when the markers are committed, with no timeout
}

type connection struct {
	to      *fixture
	purpose peer.Purpose
}

type pair struct {
	wiring
	ctx     context.Context
	offices [2]*fixture
	data    *runtimetest.Broker
	group   sync.WaitGroup

	mu struct {
		sync.Mutex
		dice    *rand.Rand
		turns   map[connection]chan struct{}
		slowest [pairProducers]time.Duration // each producer's longest transaction
	}
}

// newPair creates two brokers. Each sees the other as broker 1, the leader of all partitions.
func newPair(ctx context.Context, t *testing.T, seed uint64, w wiring) *pair {
	p := &pair{wiring: w, ctx: ctx, offices: [2]*fixture{newFixture(t), newFixture(t)}, data: runtimetest.New(t, "t", pairProducers)}
	p.mu.dice, p.mu.turns = rand.New(rand.NewPCG(seed, 3)), map[connection]chan struct{}{}
	records, one := []meta.Record{&meta.TopicRecord{ID: pairTopic, Name: "t"}}, []kafka.BrokerID{1}
	for i := range kafka.PartitionIndex(pairProducers) {
		records = append(records, &meta.PartitionRecord{TopicID: pairTopic, Index: i, Replicas: one, ISR: one, Leader: 1, LeaderEpoch: 1,
			Directories: make([]kafka.DirectoryID, 1), MinISR: 1, LowestMinISR: 1, TargetReplicas: 1})
	}
	for i, o := range p.offices {
		o.broker.Apply(records...)
		// no Flush is needed, since each round starts one
		o.o.Self, o.o.Flush, o.leader = 2, func() {}, leader{o: &o.o, partitions: p.data}
		o.o.Send = func(ctx context.Context, _ kafka.BrokerID, purpose peer.Purpose, q, out wire.Message) error {
			return p.send(ctx, connection{p.offices[1-i], purpose}, q.(wire.Request), out)
		}
		o.group.Go(func() { o.sender.run(ctx) })
	}
	return p
}

// send queues a request on a connection that serves one request at a time. The request stays queued even if the
// sender gives up.
func (p *pair) send(ctx context.Context, c connection, q wire.Request, out wire.Message) error {
	if p.oneConnection {
		c.purpose = peer.Marker
	}
	p.mu.Lock()
	if p.mu.turns[c] == nil {
		p.mu.turns[c] = make(chan struct{}, 1)
	}
	turn, late := p.mu.turns[c], time.Duration(p.mu.dice.Int64N(int64(round)))
	p.mu.Unlock()
	answered := make(chan wire.Message, 1)
	p.group.Go(func() {
		time.Sleep(late)
		turn <- struct{}{}
		answered <- p.answer(c.to, q)
		<-turn
	})
	select {
	case <-ctx.Done():
		return ctx.Err()
	case answer := <-answered:
		switch out := out.(type) {
		case *wire.WriteMarkersResponse:
			*out = *answer.(*wire.WriteMarkersResponse)
		case *wire.VerifyTransactionResponse:
			*out = *answer.(*wire.VerifyTransactionResponse)
		}
		return nil
	}
}

func (p *pair) answer(o *fixture, q wire.Request) wire.Message {
	for {
		answer := o.Handle(p.ctx, q)
		markers, _ := answer.(*wire.WriteMarkersResponse)
		if !p.leaderWaits || markers == nil || !slices.Contains(markers.Codes, int16(kafka.ErrRequestTimedOut)) || p.ctx.Err() != nil {
			return answer
		}
	}
}

// produce commits version 2 transactions one after another until the simulation ends.
func (p *pair) produce(n int) error {
	id, coordinator, leader := fmt.Sprint("id", n), p.offices[n%2], p.offices[1-n%2]
	draw := func(context.Context) (kafka.ProducerID, error) { return kafka.ProducerID(n), nil }
	first := &wire.InitProducerIDRequest{TransactionalID: &id, TransactionTimeoutMillis: 60_000, ProducerID: -1, ProducerEpoch: -1}
	_, code := coordinator.InitProducerID(txn.Client{Version: 5}, first).Wait(p.ctx, draw)
	claim := Claim{Partition: kafka.TopicIDPartition{TopicID: pairTopic, Partition: kafka.PartitionIndex(n)}, LeaderEpoch: 1,
		ProducerID: kafka.ProducerID(n)}
	for ; code == kafka.ErrNone && p.ctx.Err() == nil; claim.ProducerEpoch++ {
		began := time.Now()
		for code = kafka.ErrConcurrentTransactions; code == kafka.ErrConcurrentTransactions && p.ctx.Err() == nil; {
			code = leader.Verify(p.ctx, id, true, []Claim{claim})[0].Code
		}
		if code == kafka.ErrNone {
			q := &wire.EndTxnRequest{TransactionalID: id, ProducerID: int64(n), ProducerEpoch: int16(claim.ProducerEpoch), Commit: true}
			_, code = coordinator.EndTxn(txn.Client{Version: 5}, q).Wait(p.ctx, draw)
		}
		p.mu.Lock()
		p.mu.slowest[n] = max(p.mu.slowest[n], time.Since(began))
		p.mu.Unlock()
	}
	if p.ctx.Err() != nil {
		return nil
	}
	return fmt.Errorf("producer %d gets %w", n, code)
}

// slowestOfPair runs a simulation and returns its longest transaction. The first `silent` producers have an
// unresponsive follower and are not counted.
func slowestOfPair(t *testing.T, seed uint64, w wiring, silent int) (slowest time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		p := newPair(ctx, t, seed, w)
		var errs [pairProducers]error
		for n := range pairProducers {
			p.group.Go(func() { errs[n] = p.produce(n) })
		}
		for range 7 * handlerTimeout / round {
			time.Sleep(round)
			for n := silent; n < pairProducers; n++ {
				p.data.Commit(kafka.PartitionIndex(n))
			}
			p.offices[0].settle()
			p.offices[1].settle()
		}
		cancel()
		p.offices[0].group.Wait()
		p.offices[1].group.Wait()
		p.group.Wait()
		if err := errors.Join(errs[:]...); err != nil {
			t.Fatal(err)
		}
		slowest = slices.Max(p.mu.slowest[silent:])
	})
	return slowest
}

func TestConnections_Model(t *testing.T) {
	for _, c := range []struct {
		silent int
		limit  time.Duration
		mutant wiring
	}{
		// With all followers responding, no transaction waits for a handler timeout.
		{0, handlerTimeout, wiring{oneConnection: true}},
		// A transaction may be delayed by the stalled producer's first marker attempt, and by that producer's next
		// verification.
		{1, 4 * handlerTimeout, wiring{leaderWaits: true}},
	} {
		for seed := range sizetest.Pick[uint64](1, 100) {
			if slowest := slowestOfPair(t, seed, wiring{}, c.silent); slowest >= c.limit {
				t.Errorf("seed %d, %d silent: a transaction takes %s", seed, c.silent, slowest)
			}
		}
		var slowest time.Duration
		for seed := uint64(0); seed < 50 && slowest < c.limit; seed++ {
			slowest = slowestOfPair(t, seed, c.mutant, c.silent)
		}
		if slowest < c.limit {
			t.Errorf("mutant %+v was not refuted", c.mutant)
		}
		t.Logf("mutant %+v: a transaction takes %s", c.mutant, slowest)
	}
}
