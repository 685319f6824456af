package sharepartitionsvc

import (
	"slices"
	"sync"
	"time"

	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/protocol/kafka"
)

// ackWait is how long an acknowledgement waits to be committed. Kafka's share coordinator has the same timeout.
const ackWait = 5 * time.Second

// Request is a ShareFetch or ShareAcknowledge request from a client that is authorized to read the group.
type Request struct {
	Group, Member string
	Principal     kafka.Principal
	Connection    *Connection
	Epoch         int32
	Partitions    []RequestPartition // Partitions lists each partition at most once.
	Renews        bool               // Renews is true if the request's acknowledgements may renew locks.
	Fetch         *Fetch             // Fetch is nil if the request only acknowledges records.
	// CheckAccess returns an error code if the partition does not exist or the client may not read it. It is called
	// with Dispatcher.mu held.
	CheckAccess func(kafka.TopicIDPartition) kafka.ErrorCode
	// Wake notifies the caller that it should call Exchange.Poll again. Wake must not block.
	Wake func()
}

// RequestPartition is a partition in a request, with the acknowledgements for that partition.
type RequestPartition struct {
	kafka.TopicIDPartition
	Acks []sharepartition.Ack
}

// Fetch holds the fetch parameters of a ShareFetch request. The partitions of a request that has a Fetch are added
// to the share session.
type Fetch struct {
	Forget         []kafka.TopicIDPartition
	Records, Bytes int
	Exact          bool // Exact is true if no more than Records records may be acquired, even if that splits a batch.
	Wait           time.Duration
}

// Outcome is the part of a response that concerns one partition.
type Outcome struct {
	kafka.TopicIDPartition
	Code, AckCode kafka.ErrorCode
	AckWhy        string
	Records       []byte // Records holds whole batches, and is valid until Exchange.Release is called.
	Deliveries    []sharepartition.Delivery

	x        *Exchange
	ack      sharepartition.PendingAck
	pending  bool         // pending is true while the acknowledgements wait to be committed.
	leader   *leaderState // leader is the leadership under which Deliveries were acquired.
	from, to int          // from and to delimit this partition's batches in the Exchange's buffer.
}

func (o *Outcome) confirm(code kafka.ErrorCode, why string) {
	if !o.pending {
		return
	}
	o.AckCode, o.AckWhy, o.pending = code, why, false
	if o.x.pendingAcks--; o.x.pendingAcks == 0 {
		o.x.wake()
	}
}

// Exchange is one request in progress, from its acknowledgements to its response. The caller calls Poll until it
// returns true, and then End and Release. To cancel the request, it calls Abandon instead. Only one goroutine at a
// time may call these methods.
type Exchange struct {
	d           *Dispatcher
	r           Request
	session     *session
	began       time.Time
	lock        time.Duration
	outcomes    []*Outcome
	byID        map[kafka.TopicIDPartition]*Outcome
	pendingAcks int // pendingAcks counts the partitions whose acknowledgements wait to be committed.

	phase     fetchPhase
	wokenBy   []*sharePartition
	records   int
	buffer    *[]byte // buffer holds the batches of the acquired records.
	heldBytes int     // heldBytes is how many bytes of buffer are counted in Dispatcher.heldBytes.
}

// fetchPhase says whether a request is still trying to acquire records.
type fetchPhase uint8

const (
	fetchDone fetchPhase = iota // fetchDone means that the fetch has its result, or that the request does not fetch.
	fetchFirstPass
	fetchWaiting
)

// Begin starts a request: it finds or opens the share session and applies the acknowledgements. It never blocks.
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
	if no := x.addPartitions(); no != nil {
		return nil, no
	}
	acknowledged := 0
	for _, named := range r.Partitions {
		if len(named.Acks) > 0 || r.Epoch != EpochClose {
			acknowledged += x.acknowledge(x.outcome(named.TopicIDPartition), named.Acks)
		}
	}
	s.pace.onAcknowledged(d.now(), acknowledged, millis(x.lock))
	switch {
	case r.Epoch == EpochClose:
		d.endSession(s)
	case r.Fetch != nil:
		s.forget(r.Fetch.Forget)
		x.phase = fetchFirstPass
	}
	x.r.Partitions = nil
	return x, nil
}

func (x *Exchange) addPartitions() *Refusal {
	if x.r.Fetch == nil || x.r.Epoch == EpochClose {
		return nil
	}
	for _, named := range x.r.Partitions {
		if !x.d.add(x.session, named.TopicIDPartition) {
			x.d.endSession(x.session)
			return refuse(kafka.ErrShareSessionLimitReached, "the share sessions of this broker may read %d share-partitions, and have "+
				"%d partitions in all: run fewer workers or groups", partitionsMax, membershipsMax)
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

// acknowledge applies the acknowledgements for one partition, and sets the error code in o if they are refused. It
// returns the number of records that the consumer has finished processing.
func (x *Exchange) acknowledge(o *Outcome, acks []sharepartition.Ack) int {
	if len(acks) == 0 {
		return 0
	}
	x.session.overdue = overdueAcks{}
	if o.AckCode = x.r.CheckAccess(o.TopicIDPartition); o.AckCode != kafka.ErrNone {
		return 0
	}
	highest := sharepartition.Reject
	if x.r.Renews {
		highest = sharepartition.Renew
	}
	if o.AckWhy = sharepartition.Malformed(acks, highest); o.AckWhy != "" {
		o.AckCode = kafka.ErrInvalidRequest
		return 0
	}
	t := x.leaderFor(o, acks)
	if t == nil {
		return 0
	}
	now, released := x.d.now(), sharepartition.Released
	// A closing client releases records that it prefetched and never passed to the application. Such a release is
	// treated like a lock that ends without an acknowledgement.
	if x.r.Epoch == EpochClose {
		released = max(sharepartition.SilentShared, t.failureKind(x.session, now))
	}
	if o.ack, o.pending = t.lease.Acknowledge(x.session.holder, acks, t.limits(), now, released); !o.pending {
		o.AckCode, o.AckWhy = kafka.ErrInvalidRecordState, notHeld
		return 0
	}
	x.pendingAcks++
	t.pendingAcks = append(t.pendingAcks, o)
	t.owner.notifyChanged()
	return sharepartition.CountProcessed(acks)
}

const notHeld = "the member does not hold all of these records: a lock has expired, or the leader or the session has changed"

// leaderFor returns the leader state to which the acknowledgements apply. If they cannot be accepted, it sets the
// error code in o and returns nil.
func (x *Exchange) leaderFor(o *Outcome, acks []sharepartition.Ack) *leaderState {
	renews := func(a sharepartition.Ack) bool { return slices.Contains(a.Types, sharepartition.Renew) }
	switch p := x.d.partitions[partitionKey{x.r.Group, o.TopicIDPartition}]; {
	case p != nil && p.leader != nil && !p.leader.settings().Renew && slices.ContainsFunc(acks, renews):
		o.AckCode, o.AckWhy = kafka.ErrInvalidRecordState, "the group does not allow renewing locks: see share.renew.acknowledge.enable"
	case p != nil && p.leader != nil:
		return p.leader
	case x.d.ledPartition(o.TopicIDPartition) == nil:
		o.AckCode = kafka.ErrNotLeaderOrFollower
	default:
		o.AckCode, o.AckWhy = kafka.ErrInvalidRecordState, notHeld
	}
	return nil
}

func (x *Exchange) wake() { x.d.wakes = append(x.d.wakes, x.r.Wake) }

// Poll tries to acquire records, and reports whether the response is ready to be sent. It may read the disk. If
// noWait is true, the request does not wait for more records.
func (x *Exchange) Poll(noWait bool) bool {
	x.d.mu.Lock()
	defer x.d.unlock()
	if x.phase != fetchDone {
		x.tryFetch()
	}
	waited := x.d.o.Clock.Since(x.began)
	if x.phase != fetchDone && (noWait || waited >= x.r.Fetch.Wait) {
		x.stopFetching()
	}
	return x.phase == fetchDone && (x.pendingAcks == 0 || waited >= ackWait)
}

// Deadline returns the latest time at which Poll must be called again.
func (x *Exchange) Deadline() time.Time {
	x.d.mu.Lock()
	defer x.d.unlock()
	if x.phase != fetchDone {
		return x.began.Add(x.r.Fetch.Wait)
	}
	return x.began.Add(ackWait)
}

// IsIdle reports whether no acknowledgement of the request is waiting to be committed, so that the request waits at
// most for records.
func (x *Exchange) IsIdle() bool {
	x.d.mu.Lock()
	defer x.d.unlock()
	return x.pendingAcks == 0
}

// Bytes returns the size of the batches that the request has acquired.
func (x *Exchange) Bytes() int { return x.heldBytes }

// LockDuration returns the group's acquisition lock duration.
func (x *Exchange) LockDuration() time.Duration { return x.lock }

// End starts the acquisition locks of the acquired records, and returns the response for each partition. `muted` is
// how long a quota throttles the client's connection; the session's locks are extended by that time.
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
		if o.leader == nil {
			continue
		}
		if s.conn == nil || !o.leader.isCurrent() {
			o.Deliveries = nil
			continue
		}
		o.Records, s.pace.deliveredAt = (*x.buffer)[o.from:o.to], now
		o.leader.lease.State().StartLocks(s.holder, o.Deliveries, now+millis(x.lock+muted))
		o.leader.scheduleAlarm(now + millis(x.lock+muted))
	}
	return x.outcomes
}

func (s *session) extend(by kafka.Timestamp) {
	for _, x := range s.partitions {
		if t := x.p.leader; x.holds && t != nil && t.lease.State() != nil {
			t.lease.State().Extend(s.holder, by)
		}
	}
}

func (x *Exchange) finish() {
	x.stopFetching()
	x.d.heldBytes -= x.heldBytes
	x.heldBytes = 0
	for _, o := range x.outcomes {
		o.confirm(kafka.ErrRequestTimedOut, "the acknowledgements are not committed yet; each of them may still take effect")
	}
}

// Abandon cancels a request whose response will not be sent. The acquired records count as not delivered, and the
// acknowledgements stay in effect.
func (x *Exchange) Abandon() {
	defer x.Release()
	x.d.mu.Lock()
	defer x.d.unlock()
	x.finish()
	for _, o := range x.outcomes {
		if o.leader != nil && o.leader.isCurrent() {
			o.leader.lease.State().Withdraw(x.session.holder, o.Deliveries)
			o.leader.owner.notifyChanged()
		}
	}
}

var buffers = sync.Pool{New: func() any { return new([]byte) }}

// Release returns the record buffer to its pool. Outcome.Records must not be used afterwards.
func (x *Exchange) Release() {
	if x.buffer != nil && cap(*x.buffer) <= 2*replyBytesMax {
		*x.buffer = (*x.buffer)[:0]
		buffers.Put(x.buffer)
	}
	x.buffer = nil
}
