package dispatch

import (
	"slices"
	"sync"
	"time"

	"holdfast/internal/coordinator/queue"
	"holdfast/internal/protocol/kafka"
)

// ackWait is how long an acknowledgement waits to be committed. Kafka's share coordinator has the same bound.
const ackWait = 5 * time.Second

// Request is a ShareFetch or a ShareAcknowledge of a client that may read the group.
type Request struct {
	Group, Member string
	Principal     kafka.Principal
	Connection    *Connection
	Epoch         int32
	Partitions    []Named // each once
	Renews        bool    // its acknowledgements may renew locks
	Fetch         *Fetch  // nil: it only acknowledges
	// Refusal says whether a partition exists, and the client may read it. It is called under the dispatcher's lock.
	Refusal func(kafka.TopicIDPartition) kafka.ErrorCode
	// Wake announces that Poll may be worth calling. It never waits.
	Wake func()
}

// Named is a partition that a request names.
type Named struct {
	kafka.TopicIDPartition
	Acks []queue.Ack
}

// Fetch is what a request wants to get. The partitions that it names join its session.
type Fetch struct {
	Forget         []kafka.TopicIDPartition
	Records, Bytes int
	Exact          bool // it takes no more than Records, even if a batch has to be parted
	Wait           time.Duration
}

// Outcome is what a reply says about a partition.
type Outcome struct {
	kafka.TopicIDPartition
	Code, AckCode kafka.ErrorCode
	AckWhy        string
	Records       []byte // whole batches, valid until Release
	Deliveries    []queue.Delivery

	x        *Exchange
	pledge   queue.Pledge
	pending  bool  // the pledge has no answer yet
	term     *term // of the deliveries
	from, to int   // where their batches are in the buffer
}

func (o *Outcome) confirm(code kafka.ErrorCode, why string) {
	if !o.pending {
		return
	}
	o.AckCode, o.AckWhy, o.pending = code, why, false
	if o.x.pledges--; o.x.pledges == 0 {
		o.x.wake()
	}
}

// Exchange is a request from its acknowledgements to its reply. Its methods are called by one goroutine at a time: Poll until it
// is true, End and Release; or Abandon.
type Exchange struct {
	d        *Dispatcher
	r        Request
	session  *session
	began    time.Time
	lock     time.Duration
	outcomes []*Outcome
	byID     map[kafka.TopicIDPartition]*Outcome
	pledges  int // that have no answer yet

	looks    looks
	calledBy []*sharePartition
	records  int
	buffer   *[]byte // the batches of the deliveries
	held     int     // of it, what the dispatcher counts
}

// looks is whether an exchange looks for records.
type looks uint8

const (
	hasLooked looks = iota // it has an answer, or wants none
	firstLook
	looksAgain
)

// Begin applies the acknowledgements of a request. It never waits.
func (d *Dispatcher) Begin(r Request) (*Exchange, *Refusal) {
	d.mu.Lock()
	defer d.unlock()
	s, no := d.sessionFor(&r)
	if no != nil {
		return nil, no
	}
	s.interrupt()
	x := &Exchange{d: d, r: r, session: s, began: d.o.Clock.Now(), byID: map[kafka.TopicIDPartition]*Outcome{}}
	g := d.groups[r.Group]
	if g == nil {
		g = &group{name: r.Group}
	}
	x.lock = d.settingsOf(g).LockDuration
	if no := x.seat(); no != nil {
		return nil, no
	}
	acknowledged := 0
	for _, named := range r.Partitions {
		if len(named.Acks) > 0 || r.Epoch != EpochClose {
			acknowledged += x.acknowledge(x.outcome(named.TopicIDPartition), named.Acks)
		}
	}
	s.pace.answered(d.now(), acknowledged, millis(x.lock))
	switch {
	case r.Epoch == EpochClose:
		d.endSession(s)
	case r.Fetch != nil:
		s.forget(r.Fetch.Forget)
		x.looks = firstLook
	}
	x.r.Partitions = nil
	return x, nil
}

func (x *Exchange) seat() *Refusal {
	if x.r.Fetch == nil || x.r.Epoch == EpochClose {
		return nil
	}
	for _, named := range x.r.Partitions {
		if !x.d.add(x.session, named.TopicIDPartition) {
			x.d.endSession(x.session)
			return refuse(kafka.ErrShareSessionLimitReached, "the share sessions of this broker may read %d share-partitions, and have "+
				"%d partitions in all: run fewer workers or groups", partitionsMax, seatsMax)
		}
	}
	return nil
}

func (x *Exchange) outcome(id kafka.TopicIDPartition) *Outcome {
	o := x.byID[id]
	if o == nil {
		o = &Outcome{TopicIDPartition: id, x: x}
		x.byID[id], x.outcomes = o, append(x.outcomes, o)
	}
	return o
}

// acknowledge returns how many records the worker is done with.
func (x *Exchange) acknowledge(o *Outcome, acks []queue.Ack) int {
	if len(acks) == 0 {
		return 0
	}
	x.session.debt = debt{}
	if o.AckCode = x.r.Refusal(o.TopicIDPartition); o.AckCode != kafka.ErrNone {
		return 0
	}
	highest := queue.Reject
	if x.r.Renews {
		highest = queue.Renew
	}
	if o.AckWhy = queue.Malformed(acks, highest); o.AckWhy != "" {
		o.AckCode = kafka.ErrInvalidRequest
		return 0
	}
	t := x.termFor(o, acks)
	if t == nil {
		return 0
	}
	now, released := x.d.now(), queue.Released
	if x.r.Epoch == EpochClose { // a client releases what it has fetched ahead, and never shown to its program
		released = max(queue.Shared, t.blame(x.session, now))
	}
	if o.pledge, o.pending = t.lease.Acknowledge(x.session.holder, acks, t.limits(), now, released); !o.pending {
		o.AckCode, o.AckWhy = kafka.ErrInvalidRecordState, notHeld
		return 0
	}
	x.pledges++
	t.pledges = append(t.pledges, o)
	t.of.stir()
	return queue.Answered(acks)
}

const notHeld = "the member does not hold all of these records: a lock has expired, or the leader or the session has changed"

// termFor is nil, and has set the code, where acknowledgements cannot be taken.
func (x *Exchange) termFor(o *Outcome, acks []queue.Ack) *term {
	renews := func(a queue.Ack) bool { return slices.Contains(a.Verdicts, queue.Renew) }
	switch p := x.d.partitions[partitionKey{x.r.Group, o.TopicIDPartition}]; {
	case p != nil && p.term != nil && !p.term.settings().Renew && slices.ContainsFunc(acks, renews):
		o.AckCode, o.AckWhy = kafka.ErrInvalidRecordState, "the group does not allow renewing locks: see share.renew.acknowledge.enable"
	case p != nil && p.term != nil:
		return p.term
	case x.d.led(o.TopicIDPartition) == nil:
		o.AckCode = kafka.ErrNotLeaderOrFollower
	default:
		o.AckCode, o.AckWhy = kafka.ErrInvalidRecordState, notHeld
	}
	return nil
}

func (x *Exchange) wake() { x.d.wakes = append(x.d.wakes, x.r.Wake) }

// Poll looks for records, and reports whether the reply can leave. It may read the disk. With hurry it waits for no more records.
func (x *Exchange) Poll(hurry bool) bool {
	x.d.mu.Lock()
	defer x.d.unlock()
	if x.looks != hasLooked {
		x.look()
	}
	waited := x.d.o.Clock.Since(x.began)
	if x.looks != hasLooked && (hurry || waited >= x.r.Fetch.Wait) {
		x.stopLooking()
	}
	return x.looks == hasLooked && (x.pledges == 0 || waited >= ackWait)
}

// Deadline is when Poll has to be called again at the latest.
func (x *Exchange) Deadline() time.Time {
	x.d.mu.Lock()
	defer x.d.unlock()
	if x.looks != hasLooked {
		return x.began.Add(x.r.Fetch.Wait)
	}
	return x.began.Add(ackWait)
}

// IsIdle reports whether the exchange waits for nothing but records.
func (x *Exchange) IsIdle() bool {
	x.d.mu.Lock()
	defer x.d.unlock()
	return x.pledges == 0
}

// Bytes is the size of the records that it has got.
func (x *Exchange) Bytes() int { return x.held }

// LockDuration is the group's.
func (x *Exchange) LockDuration() time.Duration { return x.lock }

// End begins the locks, and returns what the reply says. muted is how long a quota keeps the client from being heard.
func (x *Exchange) End(muted time.Duration) []*Outcome {
	d, s := x.d, x.session
	d.mu.Lock()
	defer d.unlock()
	x.finish()
	now := d.now()
	if muted > 0 {
		s.extend(millis(muted))
	}
	for _, o := range x.outcomes {
		if o.term == nil {
			continue
		}
		if s.conn == nil || !o.term.isCurrent() {
			o.Deliveries = nil
			continue
		}
		o.Records, s.pace.handedAt = (*x.buffer)[o.from:o.to], now
		o.term.lease.Queue().Hand(s.holder, o.Deliveries, now+millis(x.lock+muted))
		o.term.ringBy(now + millis(x.lock+muted))
	}
	return x.outcomes
}

func (s *session) extend(by kafka.Timestamp) {
	for _, x := range s.seats {
		if t := x.p.term; x.holds && t != nil && t.lease.Queue() != nil {
			t.lease.Queue().Extend(s.holder, by)
		}
	}
}

func (x *Exchange) finish() {
	x.stopLooking()
	x.d.held -= x.held
	x.held = 0
	for _, o := range x.outcomes {
		o.confirm(kafka.ErrRequestTimedOut, "the acknowledgements are not committed yet; each of them may still take effect")
	}
}

// Abandon gives up a reply. Its records count as not delivered, and its acknowledgements stay.
func (x *Exchange) Abandon() {
	defer x.Release()
	x.d.mu.Lock()
	defer x.d.unlock()
	x.finish()
	for _, o := range x.outcomes {
		if o.term != nil && o.term.isCurrent() {
			o.term.lease.Queue().Withdraw(x.session.holder, o.Deliveries)
			o.term.of.stir()
		}
	}
}

var buffers = sync.Pool{New: func() any { return new([]byte) }}

// Release ends the use of the outcomes' records.
func (x *Exchange) Release() {
	if x.buffer != nil && cap(*x.buffer) <= 2*replyBytesMax {
		*x.buffer = (*x.buffer)[:0]
		buffers.Put(x.buffer)
	}
	x.buffer = nil
}
