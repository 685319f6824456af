package partition_test

// This file has the search's producers and its transaction coordinator. They keep all rules of the protocol.

import (
	"bytes"
	"fmt"
	"math"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/storage/producer"
)

// client is a producer. A transactional one includes its coordinator.
type client struct {
	name    byte
	id      kafka.ProducerID
	next    kafka.Sequence
	batches []*offered // A transactional producer has only those of its current transaction.

	txn            *producer.Txn
	marker         *offered
	commits, bumps bool // The marker commits, and has the next producer epoch.
	isInternal     bool // The broker writes the batches itself, as it does for a transaction's offsets.
	hasExpired     bool // Brokers may have forgotten it. Without a transaction, it has dropped its old batches.
	isGone         bool // It sends nothing any more.
}

// offered is a client's batch or a coordinator's marker.
type offered struct {
	name    string // name is that of the first record.
	data    []byte
	sentIn  kafka.LeaderEpoch
	waiting *write
	isAcked bool
}

// retriedMax is how many batches a producer may have in flight, and a broker must remember.
const retriedMax = 5

func newClients() []*client {
	return []*client{{name: 'p', id: 1}, {name: 'q', id: 2}, {name: 'n', id: kafka.NoProducerID},
		{name: 't', id: 7, txn: &producer.Txn{Producer: 7, Number: 1, Version: 2}}}
}

func (x *execution) client(name byte) *client {
	return x.clients[slices.IndexFunc(x.clients, func(c *client) bool { return c.name == name })]
}

func (c *client) unanswered() (n int) {
	for _, b := range c.batches {
		if !b.isAcked {
			n++
		}
	}
	return n
}

// build returns a client's next batch. Each record has a unique name in a header, and one of two keys.
func (x *execution) build(c *client, count int, isTombstone bool) *offered {
	o := record.Options{Transactional: c.txn != nil}
	if c.id != kafka.NoProducerID {
		o.Producer = &record.Producer{ID: c.id, BaseSequence: c.next}
	}
	if c.txn != nil {
		o.Producer.Epoch = c.txn.Epoch
	}
	x.built++
	builder := record.NewBuilder(o)
	keys := "ab"
	if c.name == 'q' {
		keys = "ba"
	}
	name := func(i int) string { return fmt.Sprintf("%c%d.%d;", c.name, x.built, i) }
	for i := range count {
		key, value := []byte{keys[i]}, bytes.Repeat([]byte{byte(x.built)}, x.padding)
		if isTombstone {
			value = nil
		}
		builder.Append(firstTime+kafka.Timestamp(x.built*3%times), key, value, record.KeyValue{Key: name(i)})
	}
	data, err := builder.Build(nil)
	x.must(err)
	return &offered{name: name(0), data: data}
}

// submit sends a batch to a leader, and judges what the leader does with it.
func (x *execution) submit(m *member, c *client, b *offered) *write {
	before := m.Offsets()
	r := partition.AppendRequest{Records: bytes.Clone(b.data), Asked: -1, Wait: partition.WaitISR, Waiter: purgatory.New(1, func() {})}
	if c.txn != nil {
		r.Claim = m.claim(*c.txn)
	}
	if c.isInternal && x.mutant.name != checksOwnSequences {
		r.Internal = &producer.Internal{Epoch: before.Epoch}
	}
	w := m.offer(r)
	original := find(x.histories[before.Epoch].batches, b.name)
	switch isAppended := m.Log().End() > before.LogEnd; {
	case x.mayPostpone(w.Code):
	case w.Code == kafka.ErrKafkaStorageError && c.id != kafka.NoProducerID && m.AwaitsRepair() && !x.isHealed:
	case w.Code == kafka.ErrUnknownProducerID && original != nil && x.isInDoubt(original):
		c.isGone = true
	case w.Code == kafka.ErrOutOfOrderSequenceNumber && original == nil && x.isOvertaken(before.Epoch, c, b):
		c.isGone = true
	case w.Code != kafka.ErrNone:
		x.found(refused, "%s refuses %s with %v: %s", m.name, b.name, w.Code, w.Message)
	case isAppended && m.disk.Full():
		x.found(reserve, "%s stores %s in its disk's reserve", m.name, b.name)
	case isAppended && original != nil:
		x.found(duplicate, "%s appends %s again, which is at offset %d", m.name, b.name, original.BaseOffset)
	case !isAppended && (original == nil || original.BaseOffset != w.Receipt.Base):
		x.found(loss, "%s takes %s for a retry of offset %d, which has another record", m.name, b.name, w.Receipt.Base)
	}
	x.noteAppends(m)
	return w
}

// mayPostpone reports whether a leader may answer with this code and have the client retry. None may once all is healed.
func (x *execution) mayPostpone(code kafka.ErrorCode) bool {
	return !x.isHealed && (code == kafka.ErrNotEnoughReplicas || code == kafka.ErrNotLeaderOrFollower)
}

// isInDoubt reports whether a batch of a tiered partition is from before a forced recovery, and is deleted. No leader can then
// tell whether the store had it, so the manual says that its retry is refused.
func (x *execution) isInDoubt(s *stored) bool {
	return x.tiering != nil && s.LeaderEpoch < x.state.Forced.LostAt() && s.BaseOffset < x.tier.Start
}

// isOvertaken reports whether the forced recovery of a tiered partition has replaced an unanswered batch by the store's records,
// and has kept a later batch of its producer. To store the retry would then reorder them, and to acknowledge it would lose it.
func (x *execution) isOvertaken(epoch kafka.LeaderEpoch, c *client, b *offered) bool {
	isKept := func(later *offered) bool {
		s := find(x.histories[epoch].batches, later.name)
		return s != nil && s.LeaderEpoch < x.state.Forced.LostAt()
	}
	return x.tiering != nil && !b.isAcked && slices.ContainsFunc(c.batches[slices.Index(c.batches, b)+1:], isKept)
}

// mark sends a client's marker.
func (x *execution) mark(m *member, c *client) *write {
	marker := producer.Marker{Txn: *c.txn, MarkerEpoch: c.txn.Epoch, Commit: c.commits, LeaderEpoch: m.Offsets().Epoch}
	if c.bumps {
		marker.MarkerEpoch++
	}
	w := &write{n: m.node, waiter: purgatory.New(1, func() {})}
	e := m.txns().End(marker, w.waiter)
	w.Code, w.Receipt, w.Waiting = e.Code, e.Receipt, e.Waiting
	if e.Code != kafka.ErrNone && !x.mayPostpone(e.Code) {
		x.found(refused, "%s refuses a marker with %v", m.name, e.Code)
	}
	x.noteAppends(m)
	return w
}

// resend sends what a client has not sent to the present leader, and is unanswered. It stops at a refusal.
func (x *execution) resend(c *client) {
	leader, pending := x.leader(), c.batches
	if c.marker != nil {
		pending = []*offered{c.marker}
	}
	for _, b := range pending {
		if b.isAcked || b.sentIn == x.state.LeaderEpoch || c.isGone {
			continue
		}
		var w *write
		switch {
		case b == c.marker:
			w = x.mark(leader, c)
		case c.isInternal && b.sentIn > 0: // A broker repeats none of its own batches, so the transaction can only abort.
			return
		default:
			w = x.submit(leader, c, b)
		}
		if w.Code != kafka.ErrNone {
			return
		}
		b.sentIn, b.waiting = x.state.LeaderEpoch, w
	}
}

// send lets a client write a new batch, after those that it has to repeat.
func (x *execution) send(c *client, count int, isTombstone bool) {
	b := x.build(c, count, isTombstone)
	if c.id == kafka.NoProducerID {
		x.sendOnce(x.leader(), b)
		return
	}
	c.batches = append(c.batches, b)
	if !c.isInternal {
		c.next += kafka.Sequence(count)
	}
	x.resend(c)
}

// sendOnce writes a batch without a producer id, which is never repeated.
func (x *execution) sendOnce(m *member, b *offered) {
	c := x.client('n')
	if w := x.submit(m, c, b); w.Code == kafka.ErrNone {
		b.sentIn, b.waiting = math.MaxInt32, w
		c.batches = append(c.batches, b)
	}
}

// endTxn decides the transaction, and sends its marker.
func (x *execution) endTxn(commits bool) {
	c := x.client('t')
	c.marker, c.commits, c.bumps = &offered{}, commits, c.txn.Version >= 2 || c.unanswered() > 0
	x.resend(c)
}

// takeAnswers passes the responses that are ready to the clients. An acknowledged batch must be committed at its offset.
func (x *execution) takeAnswers() {
	for _, c := range x.clients {
		for _, b := range c.batches {
			w := b.waiting
			if !x.isAcknowledged(b) {
				continue
			}
			if stored := find(x.committed, b.name); stored == nil || stored.BaseOffset != w.Receipt.Base {
				x.found(loss, "%s acknowledges %s at offset %d, where it is not committed", w.n.name, b.name, w.Receipt.Base)
			}
		}
		if c.marker == nil || !x.isAcknowledged(c.marker) {
			continue
		}
		c.txn.Number++
		if c.bumps {
			c.txn.Epoch, c.next = c.txn.Epoch+1, 0
		}
		c.batches, c.marker = nil, nil
	}
}

// isAcknowledged takes the response to a batch if it is ready, and reports whether it is an acknowledgement.
func (x *execution) isAcknowledged(b *offered) bool {
	w := b.waiting
	if w == nil {
		return false
	}
	isAcked := false
	switch {
	case x.mutant.name == acknowledgesByOffset && !w.n.down:
		if isAcked = w.n.Offsets().HighWatermark >= w.Receipt.End; !isAcked {
			return false
		}
	case w.Waiting && !w.waiter.Done():
		return false
	case !w.n.down:
		isAcked = !w.Waiting || w.n.Outcome(w.Receipt, partition.WaitISR) == kafka.ErrNone
	}
	b.waiting, b.isAcked = nil, b.isAcked || isAcked
	return isAcked
}

// probe lets a replica lead. Every producer then repeats its last batches, and sends a new one. Nobody copies them.
func (x *execution) probe(m *member) {
	x.commit(x.state.ISR, m.id)
	for _, c := range x.clients {
		switch {
		case c.id == kafka.NoProducerID || c.isGone:
		case c.marker != nil:
			x.mark(m, c)
		case c.isInternal:
			x.submit(m, c, x.build(c, 1, false))
		default:
			for _, b := range append(slices.Clone(c.batches[max(len(c.batches)-retriedMax, 0):]), x.build(c, 1, false)) {
				if !c.isGone {
					x.submit(m, c, b)
				}
			}
		}
	}
}
