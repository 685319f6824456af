package sharepartitionsvc

import (
	"slices"
	"time"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// This file finds out whether a record crashes its consumer. A suspect is a record whose last delivery ended
// without an acknowledgement. A consumer fetches from all brokers at once, so no single broker knows which other
// records it held when it crashed. A leader with suspects therefore reserves a consumer: all brokers stop giving it
// records, and report when it holds none. The consumer then gets one suspect at a time.

// The timeouts and intervals for reserving a consumer, in milliseconds.
const (
	reservationTTL   = 5000 // reservationTTL is how long another broker keeps a reservation that is not renewed.
	renewIntervalMax = 1000 // renewIntervalMax is the longest interval between two renewals of a reservation.
	// reserveInterval is the delay before a share-partition reserves a further consumer, because the first one may
	// stay busy for long.
	reserveInterval = 1000
	// reservedIdleMax is how long a reservation is kept for a consumer that holds no records and does not fetch
	// from this broker.
	reservedIdleMax = 10_000
)

// localReservation is this broker's reservation of a consumer, which then gets only suspected poison records, one
// at a time.
type localReservation struct {
	session *session
	id      int64 // id is random. If two brokers reserve the same consumer at once, the higher id wins.
	began   kafka.Timestamp
	// forceAt is the time from which the consumer gets suspected poison records even if it still holds other
	// records. A consumer may hold one record for hours while it processes others.
	forceAt  kafka.Timestamp
	activeAt kafka.Timestamp // activeAt is when the consumer was last seen to be busy.

	remote    remoteStatus
	until     kafka.Timestamp // until is the time up to which every other broker is known to keep the reservation.
	round     *reserveRound   // round is the round of reservation requests in progress, or nil.
	nextRound kafka.Timestamp

	leader   *leaderState // leader is the leader state of the share-partition from which the consumer got its latest suspect record.
	suspect  recordID
	isProven bool // isProven is true if the consumer has held no other record, on any broker, since it got the suspect record.
}

// remoteStatus is what the other brokers have reported about a reserved consumer. The values are ordered from best
// to worst.
type remoteStatus uint8

const (
	freeElsewhere    remoteStatus = iota
	unknownElsewhere              // unknownElsewhere means that a broker did not respond, or does not support reservations.
	busyElsewhere
	notQueried
)

// reserveRound tracks one round of reservation requests to all other brokers.
type reserveRound struct {
	began   kafka.Timestamp
	pending int
	worst   remoteStatus
}

// reserve reserves the consumer of the session s if the share-partition has a suspected poison record to test.
func (t *leaderState) reserve(s *session, now kafka.Timestamp) {
	if s.reservation != nil || !t.hasSuspect() {
		return
	}
	if now < t.reserveAfter {
		t.scheduleAlarm(t.reserveAfter)
		return
	}
	d := t.owner.d
	t.reserveAfter = now + reserveInterval
	t.scheduleAlarm(t.reserveAfter)
	s.reservation = &localReservation{session: s, id: int64(d.o.Rand.Uint64() >> 1), began: now, activeAt: now, remote: notQueried,
		forceAt: now + 2*t.limits().Lock}
	d.reservations = append(d.reservations, s.reservation)
	d.wakeRunLoop()
}

func (t *leaderState) hasSuspect() bool {
	return t.lease.State() != nil && t.nextEligible(sharepartition.ModeSuspect).Len() > 0
}

// isRunning reports whether the reserved consumer still holds the suspected poison record that it was given.
func (x *localReservation) isRunning() bool {
	return x.leader != nil && x.leader.isCurrent() && x.leader.lease.State().Has(x.session.holder, x.suspect.offset)
}

// isNeeded reports whether the reserved consumer holds a suspected poison record, or could get one.
func (x *localReservation) isNeeded() bool {
	return x.isRunning() || slices.ContainsFunc(x.session.partitions, func(s *sessionPartition) bool {
		return s.fetches && s.lastError == kafka.ErrNone && s.p.leader != nil && s.p.leader.hasSuspect()
	})
}

// isFreeFor reports whether the consumer holds no locks on this broker, and has no overdue acknowledgement for any
// record other than j.
func (s *session) isFreeFor(j recordID, now kafka.Timestamp) bool {
	held, _ := s.holding()
	return held == 0 && !s.overdue.hasOtherThan(j, now)
}

// mayGet reports whether the reserved consumer may get the suspected poison record j now. A broker that does not
// respond does not block the delivery, but a failure then proves nothing about the record.
func (x *localReservation) mayGet(j recordID, now kafka.Timestamp) bool {
	return !x.isRunning() && (x.remote <= unknownElsewhere && x.session.isFreeFor(j, now) || now >= x.forceAt)
}

// noteDelivery records that the reserved consumer gets the suspected poison record j. isAll is true if j is the
// consumer's only record on this broker.
func (x *localReservation) noteDelivery(t *leaderState, j recordID, isAll bool, now kafka.Timestamp) {
	x.leader, x.suspect, x.activeAt = t, j, now
	x.isProven = x.remote == freeElsewhere && now < x.until && isAll
}

// proves reports whether the record that the consumer holds in the share-partition t is known to be its only record
// on any broker. The receiver may be nil.
func (x *localReservation) proves(t *leaderState, now kafka.Timestamp) bool {
	return x != nil && x.isProven && x.leader == t && now < x.until
}

// end ends the reservation, and schedules requests that end it on the other brokers. The receiver may be nil.
func (x *localReservation) end(d *Dispatcher) {
	if x == nil {
		return
	}
	x.session.reservation = nil
	d.reservations = slices.DeleteFunc(d.reservations, func(other *localReservation) bool { return other == x })
	for _, to := range d.otherLeaders() {
		d.releaseTasks = append(d.releaseTasks, x.reserveTask(to, 0, func(wire.Message) {}))
	}
	x.session.wakeFetch()
	d.wakeRunLoop()
}

// otherLeaders returns the other brokers that may deliver records.
func (d *Dispatcher) otherLeaders() (list []kafka.BrokerID) {
	for _, b := range d.o.Image().Brokers() {
		if b.ID != d.o.Self && !b.Fenced && b.Role.HoldsPartitions() {
			list = append(list, b.ID)
		}
	}
	return list
}

func (x *localReservation) reserveTask(to kafka.BrokerID, lasts int32, answered func(wire.Message)) *Task {
	key := x.session.key
	q := &wire.ReserveWorkerRequest{Group: key.group, Member: key.member, Principal: string(key.principal), ID: x.id, Millis: lasts}
	return &Task{To: to, Purpose: peer.Queue, Prepare: func() wire.Request { return q }, OnResponse: answered}
}

// takeReservationTasks appends the reservation requests that are due to `tasks`, and returns the delay until the
// next round is due.
func (d *Dispatcher) takeReservationTasks(tasks []*Task, now kafka.Timestamp) (_ []*Task, next time.Duration) {
	next = idleWake
	for _, x := range slices.Clone(d.reservations) {
		if x.round == nil && now >= x.nextRound {
			tasks = x.beginRound(d, tasks, now)
		}
		if x.round == nil && x.session.reservation == x {
			next = min(next, time.Duration(x.nextRound-now)*time.Millisecond)
		}
	}
	tasks, d.releaseTasks = append(tasks, d.releaseTasks...), nil
	return tasks, next
}

func (x *localReservation) beginRound(d *Dispatcher, tasks []*Task, now kafka.Timestamp) []*Task {
	if held, _ := x.session.holding(); held > 0 || x.remote >= busyElsewhere || now < x.session.overdue.until {
		x.activeAt = now
	}
	if !x.isNeeded() || now > x.activeAt+reservedIdleMax {
		x.end(d)
		return tasks
	}
	asked := d.otherLeaders()
	x.round = &reserveRound{began: now, pending: len(asked)}
	for _, to := range asked {
		tasks = append(tasks, x.reserveTask(to, reservationTTL, func(response wire.Message) { x.onResponse(d, response) }))
	}
	if len(asked) == 0 {
		x.endRound(now)
	}
	return tasks
}

func (x *localReservation) onResponse(d *Dispatcher, response wire.Message) {
	d.mu.Lock()
	defer d.unlock()
	if x.session.reservation != x {
		return
	}
	status := unknownElsewhere
	if answer, ok := response.(*wire.ReserveWorkerResponse); ok && answer.ErrorCode == 0 {
		switch wire.Reservation(answer.State) {
		case wire.ConsumerIdle:
			status = freeElsewhere
		case wire.ConsumerBusy:
			status = busyElsewhere
		case wire.ConsumerTaken:
			x.end(d)
			return
		}
	}
	x.round.worst = max(x.round.worst, status)
	if x.round.pending--; x.round.pending == 0 {
		x.endRound(d.now())
		d.wakeRunLoop()
	}
}

func (x *localReservation) endRound(now kafka.Timestamp) {
	r := x.round
	x.round, x.remote = nil, r.worst
	x.isProven = x.isProven && r.worst == freeElsewhere && now < x.until
	if r.worst != unknownElsewhere {
		x.until = r.began + reservationTTL
	}
	x.nextRound = now + renewIntervalMax
	if r.worst == busyElsewhere {
		x.nextRound = now + min(max(10, (now-x.began)/4), renewIntervalMax)
	}
	x.session.wakeFetch()
}
