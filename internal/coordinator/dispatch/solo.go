package dispatch

import (
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/coordinator/queue"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// This file finds out whether a record crashes its consumer. A suspect is a record whose last delivery ended
// without an acknowledgement. A consumer fetches from all brokers at once, so no single broker knows which other
// records it held when it crashed. A leader with suspects therefore reserves a consumer: all brokers stop giving it
// records, and report when it holds none. The consumer then gets one suspect at a time.

// The timeouts and intervals for reserving a consumer, in milliseconds.
const (
	reservationLasts = 5000 // reservationTTL is how long another broker keeps a reservation that is not renewed.
	roundsApartMax   = 1000 // renewIntervalMax is the longest interval between two renewals of a reservation.
	// reserveInterval is the delay before a share-partition reserves a further consumer, because the first one may
	// stay busy for long.
	solosApart = 1000
	// reservedIdleMax is how long a reservation is kept for a consumer that holds no records and does not fetch
	// from this broker.
	soloIdleMax = 10_000
)

// localReservation is this broker's reservation of a consumer, which then gets only suspected poison records, one
// at a time.
type solo struct {
	session *session
	id      int64 // id is random. If two brokers reserve the same consumer at once, the higher id wins.
	began   kafka.Timestamp
	// forceAt is the time from which the consumer gets suspected poison records even if it still holds other
	// records. A consumer may hold one record for hours while it processes others.
	impatient kafka.Timestamp
	active    kafka.Timestamp // activeAt is when the consumer was last seen to be busy.

	elsewhere elsewhere
	until     kafka.Timestamp // until is the time up to which every other broker is known to keep the reservation.
	round     *round          // round is the round of reservation requests in progress, or nil.
	nextRound kafka.Timestamp

	term     *term // leader is the leader state of the share-partition from which the consumer got its latest suspect record.
	suspect  recordID
	isProven bool // isProven is true if the consumer has held no other record, on any broker, since it got the suspect record.
}

// remoteStatus is what the other brokers have reported about a reserved consumer. The values are ordered from best
// to worst.
type elsewhere uint8

const (
	freeElsewhere    elsewhere = iota
	unknownElsewhere           // unknownElsewhere means that a broker did not respond, or does not support reservations.
	busyElsewhere
	unasked
)

// reserveRound tracks one round of reservation requests to all other brokers.
type round struct {
	began   kafka.Timestamp
	pending int
	worst   elsewhere
}

// reserve reserves the consumer of the session s if the share-partition has a suspected poison record to test.
func (t *term) reserve(s *session, now kafka.Timestamp) {
	if s.solo != nil || !t.hasSuspect() {
		return
	}
	if now < t.soloAfter {
		t.ringBy(t.soloAfter)
		return
	}
	d := t.of.d
	t.soloAfter = now + solosApart
	t.ringBy(t.soloAfter)
	s.solo = &solo{session: s, id: int64(d.o.Rand.Uint64() >> 1), began: now, active: now, elsewhere: unasked,
		impatient: now + 2*t.limits().Lock}
	d.solos = append(d.solos, s.solo)
	d.poke()
}

func (t *term) hasSuspect() bool {
	return t.lease.Queue() != nil && t.wanted(queue.Solo).Len() > 0
}

// isRunning reports whether the reserved consumer still holds the suspected poison record that it was given.
func (x *solo) isRunning() bool {
	return x.term != nil && x.term.isCurrent() && x.term.lease.Queue().Has(x.session.holder, x.suspect.offset)
}

// isNeeded reports whether the reserved consumer holds a suspected poison record, or could get one.
func (x *solo) isNeeded() bool {
	return x.isRunning() || slices.ContainsFunc(x.session.partitions, func(s *sessionPartition) bool {
		return s.fetches && s.lastError == kafka.ErrNone && s.p.term != nil && s.p.term.hasSuspect()
	})
}

// isFreeFor reports whether the consumer holds no locks on this broker, and has no overdue acknowledgement for any
// record other than j.
func (s *session) isFreeFor(j recordID, now kafka.Timestamp) bool {
	held, _ := s.holding()
	return held == 0 && !s.debt.hasBeside(j, now)
}

// mayGet reports whether the reserved consumer may get the suspected poison record j now. A broker that does not
// respond does not block the delivery, but a failure then proves nothing about the record.
func (x *solo) mayGet(j recordID, now kafka.Timestamp) bool {
	return !x.isRunning() && (x.elsewhere <= unknownElsewhere && x.session.isFreeFor(j, now) || now >= x.impatient)
}

// noteDelivery records that the reserved consumer gets the suspected poison record j. isAll is true if j is the
// consumer's only record on this broker.
func (x *solo) gets(t *term, j recordID, isAll bool, now kafka.Timestamp) {
	x.term, x.suspect, x.active = t, j, now
	x.isProven = x.elsewhere == freeElsewhere && now < x.until && isAll
}

// proves reports whether the record that the consumer holds in the share-partition t is known to be its only record
// on any broker. The receiver may be nil.
func (x *solo) proves(t *term, now kafka.Timestamp) bool {
	return x != nil && x.isProven && x.term == t && now < x.until
}

// end ends the reservation, and schedules requests that end it on the other brokers. The receiver may be nil.
func (x *solo) end(d *Dispatcher) {
	if x == nil {
		return
	}
	x.session.solo = nil
	d.solos = slices.DeleteFunc(d.solos, func(other *solo) bool { return other == x })
	asked, _ := d.otherLeaders()
	for _, to := range asked {
		d.farewells = append(d.farewells, x.reserveTask(to, 0, func(wire.Message) {}))
	}
	x.session.wakeFetch()
	d.poke()
}

// otherLeaders returns the other brokers that may deliver records and that support reservations. areAll is false if
// a broker is left out because its version is too old.
func (d *Dispatcher) otherLeaders() (list []kafka.BrokerID, areAll bool) {
	areAll = true
	for _, b := range d.o.Image().Brokers() {
		switch {
		case b.ID == d.o.Self || b.Fenced || !b.Role.HoldsPartitions():
		case b.Features < meta.LevelPauses:
			areAll = false
		default:
			list = append(list, b.ID)
		}
	}
	return list, areAll
}

func (x *solo) reserveTask(to kafka.BrokerID, lasts int32, answered func(wire.Message)) *Task {
	key := x.session.key
	q := &wire.ReserveWorkerRequest{Group: key.group, Member: key.member, Principal: string(key.principal), ID: x.id, Millis: lasts}
	return &Task{To: to, Purpose: peer.Queue, Prepare: func() wire.Request { return q }, OnResponse: answered}
}

// takeReservationTasks appends the reservation requests that are due to `tasks`, and returns the delay until the
// next round is due.
func (d *Dispatcher) takeSolos(tasks []*Task, now kafka.Timestamp) (_ []*Task, next time.Duration) {
	next = idleWake
	for _, x := range slices.Clone(d.solos) {
		if x.round == nil && now >= x.nextRound {
			tasks = x.beginRound(d, tasks, now)
		}
		if x.round == nil && x.session.solo == x {
			next = min(next, time.Duration(x.nextRound-now)*time.Millisecond)
		}
	}
	tasks, d.farewells = append(tasks, d.farewells...), nil
	return tasks, next
}

func (x *solo) beginRound(d *Dispatcher, tasks []*Task, now kafka.Timestamp) []*Task {
	if held, _ := x.session.holding(); held > 0 || x.elsewhere >= busyElsewhere || now < x.session.debt.until {
		x.active = now
	}
	if !x.isNeeded() || now > x.active+soloIdleMax {
		x.end(d)
		return tasks
	}
	asked, areAll := d.otherLeaders()
	x.round = &round{began: now, pending: len(asked)}
	if !areAll {
		x.round.worst = unknownElsewhere
	}
	for _, to := range asked {
		tasks = append(tasks, x.reserveTask(to, reservationLasts, func(response wire.Message) { x.onResponse(d, response) }))
	}
	if len(asked) == 0 {
		x.endRound(now)
	}
	return tasks
}

func (x *solo) onResponse(d *Dispatcher, response wire.Message) {
	d.mu.Lock()
	defer d.unlock()
	if x.session.solo != x {
		return
	}
	said := unknownElsewhere
	if answer, ok := response.(*wire.ReserveWorkerResponse); ok && answer.ErrorCode == 0 {
		switch wire.Reservation(answer.State) {
		case wire.WorkerIdle:
			said = freeElsewhere
		case wire.WorkerBusy:
			said = busyElsewhere
		case wire.WorkerTaken:
			x.end(d)
			return
		}
	}
	x.round.worst = max(x.round.worst, said)
	if x.round.pending--; x.round.pending == 0 {
		x.endRound(d.now())
		d.poke()
	}
}

func (x *solo) endRound(now kafka.Timestamp) {
	r := x.round
	x.round, x.elsewhere = nil, r.worst
	x.isProven = x.isProven && r.worst == freeElsewhere && now < x.until
	if r.worst != unknownElsewhere {
		x.until = r.began + reservationLasts
	}
	x.nextRound = now + roundsApartMax
	if r.worst == busyElsewhere {
		x.nextRound = now + min(max(10, (now-x.began)/4), roundsApartMax)
	}
	x.session.wakeFetch()
}
