package sim

import (
	"fmt"
	"slices"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/host"
	"holdfast/internal/coordinator/txn"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/protocol/wire"
)

// transacting is the kind of "fault" that adds transactional producers of both versions to the topic, and consumers that
// read only what is committed.
const transacting = "transactions"

const (
	transactionalIDs           = 4
	firstTransactionalProducer = kafka.ProducerID(1000)
	transactionTimeout         = 2 * time.Second
	// requestLimit is short, so that a delay often makes a client repeat what is still on its way.
	requestLimit = 300 * time.Millisecond
	// One of so many markers and batches arrives once more, much later, as from a connection that was given up.
	stragglers = 15
)

var noProducer = txn.Producer{ID: kafka.NoProducerID, Epoch: kafka.NoProducerEpoch}

func transactionalID(i int) string { return fmt.Sprint("writer-", i) }

func initRequest(id string, p txn.Producer) *wire.InitProducerIDRequest {
	return &wire.InitProducerIDRequest{TransactionalID: &id, TransactionTimeoutMillis: int32(transactionTimeout.Milliseconds()),
		ProducerID: int64(p.ID), ProducerEpoch: int16(p.Epoch)}
}

// transactions is what the transactional clients of a world share.
type transactions struct {
	l           *workload
	topic       kafka.TopicID // __transaction_state
	newest      map[string]*txnProducer
	busy        int // instances that have something under way
	connections uint64
	trap        bool             // the next coordinator that sends markers loses power at that moment
	producers   kafka.ProducerID // how many ids were handed out
}

func (x *transactions) begin(topic kafka.TopicID) {
	x.l.w.count(transacting)
	x.topic, x.newest, x.producers = topic, map[string]*txnProducer{}, wornIDs
	for i := range transactionalIDs {
		x.launch(transactionalID(i), int8(1+i%2))
	}
}

func (x *transactions) freshProducer() kafka.ProducerID {
	x.producers++
	return firstTransactionalProducer + x.producers - 1
}

// straggle has a request arrive when the next transactions are under way. Nobody waits for its answer.
func (x *transactions) straggle(to *node, arrive func()) {
	w := x.l.w
	w.after(w.upTo(2*w.plan.writeEvery), func() { w.send(nil, to, anyLife, arrive) })
}

// coordinatorBy is who coordinates an id by the word of a node; nil: nobody.
func (x *transactions) coordinatorBy(n *node, id string) *node {
	if n == nil || n.hang.turnsAway() {
		return nil
	}
	p, ok := n.quorum.Image().Partition(kafka.TopicIDPartition{TopicID: x.topic, Partition: host.PartitionOf(id, shards)})
	if !ok {
		return nil
	}
	return x.l.w.node(p.Leader)
}

// launch starts an instance of an application. One that is running goes on until it finds out that it is fenced.
func (x *transactions) launch(id string, version int8) {
	p := &txnProducer{x: x, w: x.l.w, id: id, version: version, producer: noProducer}
	x.newest[id] = p
	x.busy++
	p.w.after(p.w.upTo(50*time.Millisecond), p.start)
}

// txnProducer is an instance of a transactional producer. It does one thing at a time.
type txnProducer struct {
	x           *transactions
	w           *World
	id          string
	version     int8
	producer    txn.Producer
	sequences   map[kafka.PartitionIndex]kafka.Sequence
	coordinator *node
	connection  uint64
	work        *work
}

// request asks the coordinator until the answer is not one to try again after.
func (p *txnProducer) request(version int16, q question, done func(ruling)) {
	w := p.w
	again := func() { w.after(w.between(produceRetry/2, produceRetry), func() { p.request(version, q, done) }) }
	if p.coordinator == nil {
		p.x.connections++
		p.coordinator, p.connection = p.x.coordinatorBy(w.someNode(), p.id), p.x.connections
	}
	if p.coordinator == nil {
		again()
		return
	}
	to, from, arrived := p.coordinator, txn.Client{Version: version, Connection: p.connection}, false
	ask(w, rpc[ruling]{to: to, limit: requestLimit, handle: func(reply func(ruling)) {
		if !arrived { // a connection repeats nothing
			arrived = true
			to.coordinator.call(p.id, from, q, reply)
		}
	}, done: func(v ruling, ok bool) {
		switch {
		case ok && v.code == kafka.ErrConcurrentTransactions:
			again()
		case !ok && w.chance(2): // the application gives up, and is started again
			p.quit()
		case !ok || v.code == txn.ErrOldConnection || v.code.Retriable():
			p.coordinator = nil
			again()
		default:
			done(v)
		}
	}})
}

// start gets an epoch, which aborts what is open.
func (p *txnProducer) start() {
	q := initRequest(p.id, p.producer)
	p.request(5, func(m *txn.Machine, now kafka.Timestamp, call effect.CallID, from txn.Client) txn.Effects {
		return m.InitProducerID(now, call, from, q)
	}, func(v ruling) {
		switch v.code {
		case kafka.ErrNone:
			p.become(v.producer)
			p.begin()
		case kafka.ErrProducerFenced:
			p.w.count("producers fenced")
			p.quit()
		default:
			p.w.find("%s is told %v for InitProducerId", p.id, v.code)
		}
	})
}

func (p *txnProducer) become(next txn.Producer) {
	p.w.note("%s is %v after %v", p.id, next, p.producer)
	p.w.check.ledger.granted(p, next)
	if p.producer != noProducer && p.producer.ID != next.ID {
		p.w.count("epochs exhausted")
	}
	p.producer, p.sequences = next, map[kafka.PartitionIndex]kafka.Sequence{}
}

// quit ends the instance. The application starts another, unless it has one.
func (p *txnProducer) quit() {
	p.x.busy--
	if p.x.newest[p.id] == p && !p.w.healing {
		p.x.launch(p.id, p.version)
	}
}

func (p *txnProducer) begin() {
	w := p.w
	if w.healing {
		p.quit()
		return
	}
	if w.chance(40) {
		p.x.launch(p.id, p.version)
	}
	p.work = w.check.ledger.begin(p.id)
	w.after(w.upTo(w.plan.writeEvery), func() { p.write(1 + w.r.IntN(4)) })
}

// write sends so many batches, one after the other, and ends the transaction.
func (p *txnProducer) write(left int) {
	w := p.w
	switch {
	case left == 0 && w.chance(60):
		w.count("transactions abandoned")
		w.after(w.between(transactionTimeout/2, 2*transactionTimeout), func() { p.end(true) })
		return
	case left == 0:
		end := func() { p.end(!w.chance(4)) }
		if groups := &p.x.l.groups; len(groups.all) == 0 || !w.chance(3) || !groups.commitIn(p, end) {
			end()
		}
		return
	}
	b := p.build(kafka.PartitionIndex(w.r.IntN(w.plan.partitions)))
	p.add(b, func() {
		if w.chance(8) {
			p.giveUp(b)
			return
		}
		p.send(b, func() { p.write(left - 1) })
	})
}

// add makes the partition of a batch part of the transaction, where the producer has to.
func (p *txnProducer) add(b *txnBatch, send func()) {
	if p.version == 2 || slices.ContainsFunc(p.work.batches, func(other *txnBatch) bool { return other != b && other.to == b.to }) {
		send()
		return
	}
	p.request(3, func(m *txn.Machine, now kafka.Timestamp, call effect.CallID, from txn.Client) txn.Effects {
		return m.AddPartitions(now, call, from, b.addRequest())
	}, func(v ruling) {
		if v.code != kafka.ErrNone {
			p.recover(v.code)
			return
		}
		send()
	})
}

// giveUp aborts while a batch is on its way, which may arrive at any time.
func (p *txnProducer) giveUp(b *txnBatch) {
	w := p.w
	if to, _ := p.x.l.believed(b.to); to != nil {
		arrive := func() { leader{to}.produce(b, func(produced) {}) }
		if w.chance(2) {
			p.x.straggle(to, arrive)
		} else {
			w.send(nil, to, anyLife, arrive)
		}
	}
	p.work.unsure = true
	w.after(w.upTo(10*time.Millisecond), func() { p.end(false) })
}

// txnBatch is a batch of a transaction.
type txnBatch struct {
	of       *txnProducer
	work     *work
	to       kafka.TopicIDPartition
	producer txn.Producer
	sequence kafka.Sequence
	bytes    []byte
	written  time.Time
	stored   bool // it is committed in its partition's log, which says nothing of its transaction
	result   result
}

func (b *txnBatch) addRequest() txn.AddRequest {
	name := topicName
	if b.to.TopicID != b.of.x.l.topic {
		name = kafka.OffsetsTopic
	}
	return txn.AddRequest{TransactionalID: b.of.id, Producer: b.producer,
		Partitions: []txn.Partition{{Topic: name, ID: b.to.TopicID, Index: b.to.Partition}}}
}

func (p *txnProducer) build(index kafka.PartitionIndex) *txnBatch {
	w := p.w
	b := &txnBatch{of: p, work: p.work, to: kafka.TopicIDPartition{TopicID: p.x.l.topic, Partition: index},
		producer: p.producer, sequence: p.sequences[index], written: w.moment()}
	builder := record.NewBuilder(record.Options{Transactional: true,
		Producer: &record.Producer{ID: p.producer.ID, Epoch: p.producer.Epoch, BaseSequence: b.sequence}})
	count := 1 + w.r.Int32N(3)
	for i := range count {
		key, value := w.keyed(fmt.Appendf(nil, "%s, batch %d, record %d", p.work, len(p.work.batches), i))
		builder.Append(kafka.Timestamp(b.written.UnixMilli()), key, value)
	}
	var err error
	if b.bytes, err = builder.Build(nil); err != nil {
		w.find("a batch is not built: %v", err)
	}
	p.sequences[index] = b.sequence.Add(count)
	w.check.ledger.sent(b)
	return b
}

// send repeats a batch until it is acknowledged, or its transaction has failed.
func (p *txnProducer) send(b *txnBatch, next func()) {
	w := p.w
	again := func() { w.after(w.between(produceRetry/2, produceRetry), func() { p.send(b, next) }) }
	if p.x.l.isPurged() {
		p.giveUp(b)
		return
	}
	to, _ := p.x.l.believed(b.to)
	if to == nil {
		again()
		return
	}
	if w.chance(stragglers) {
		p.x.straggle(to, func() { leader{to}.produce(b, func(produced) {}) })
	}
	ask(w, rpc[produced]{to: to, limit: requestLimit,
		handle: func(reply func(produced)) { leader{to}.produce(b, reply) },
		done: func(a produced, ok bool) {
			// A real client never goes back to an earlier leader, which lacks what the present one has acknowledged.
			state, _ := w.check.newest.Partition(b.to)
			switch {
			case !ok || a.code.Retriable(), a.code == kafka.ErrOutOfOrderSequenceNumber && state.Leader != to.id:
				again()
			case a.code == kafka.ErrNone:
				w.check.ledger.acked(b, a.receipt.Base)
				next()
			default:
				p.recover(a.code)
			}
		}})
}

// recover goes on after the coordinator has ended the transaction by itself. No other refusal has a cause in this world.
func (p *txnProducer) recover(code kafka.ErrorCode) {
	if code == kafka.ErrTransactionAbortable && p.w.recovery.founding() > 0 {
		p.start()
		return
	}
	switch code {
	case kafka.ErrProducerFenced, kafka.ErrInvalidProducerEpoch, kafka.ErrInvalidProducerIDMapping, kafka.ErrInvalidTxnState:
		p.w.note("%s is told %v", p.work, code)
		p.start()
	default:
		p.w.find("the producer of %s is told %v", p.work, code)
	}
}

func (p *txnProducer) end(commit bool) {
	w, each := p.w, p.work
	q := &wire.EndTxnRequest{TransactionalID: p.id, Commit: commit,
		ProducerID: int64(p.producer.ID), ProducerEpoch: int16(p.producer.Epoch)}
	each.wanted = commit
	w.note("%s ends, commit: %v", each, commit)
	p.request(int16(3+p.version), func(m *txn.Machine, now kafka.Timestamp, call effect.CallID, from txn.Client) txn.Effects {
		return m.EndTxn(now, call, from, q)
	}, func(v ruling) {
		if v.code != kafka.ErrNone {
			p.recover(v.code)
			return
		}
		w.check.ledger.told(each, resultOf(commit))
		switch {
		case p.version == 2:
			p.become(v.producer)
			p.begin()
		case each.unsure: // in the same epoch the batch could still join the next transaction
			p.start()
		default:
			p.begin()
		}
	})
}
