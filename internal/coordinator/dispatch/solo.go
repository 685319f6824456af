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

// A worker fetches from all brokers at once, so no broker knows alone what else it holds when it dies. A leader that has suspects
// therefore reserves a worker: all brokers give it nothing more, and say when it holds nothing. Then it gets one suspect at a time.

// The times of a solo, in milliseconds.
const (
	reservationLasts = 5000   // at another broker, unless it is renewed
	roundsApartMax   = 1000   // between two renewals
	solosApart       = 1000   // a term reserves one more worker after that: the first may be busy for long
	soloIdleMax      = 10_000 // for a worker that is free, and does not fetch here
)

// solo is this broker's reservation of a worker.
type solo struct {
	session *session
	id      int64 // of two brokers that begin at once, the higher one goes on
	began   kafka.Timestamp
	// impatient is when the worker gets suspects although it is not free. It may hold a job for hours, beside which it does others.
	impatient kafka.Timestamp
	active    kafka.Timestamp // when it was last seen to be busy

	elsewhere elsewhere
	until     kafka.Timestamp // up to then, every other broker keeps the reservation
	round     *round          // that is under way
	nextRound kafka.Timestamp

	term     *term // of the suspect that it has got last
	job      job
	isProven bool // it has held nothing else since
}

// elsewhere is what the other brokers have said of a worker, from the best to the worst.
type elsewhere uint8

const (
	freeElsewhere    elsewhere = iota
	unknownElsewhere           // one does not answer, or cannot
	busyElsewhere
	unasked
)

// round is one question to all other brokers.
type round struct {
	began   kafka.Timestamp
	pending int
	worst   elsewhere
}

// reserve begins a solo if a partition has a suspect for one.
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

// isRunning reports whether the worker still has its suspect.
func (x *solo) isRunning() bool {
	return x.term != nil && x.term.isCurrent() && x.term.lease.Queue().Has(x.session.holder, x.job.offset)
}

// isNeeded reports whether the worker has a suspect, or could get one.
func (x *solo) isNeeded() bool {
	return x.isRunning() || slices.ContainsFunc(x.session.seats, func(s *seat) bool {
		return s.fetches && s.told == kafka.ErrNone && s.p.term != nil && s.p.term.hasSuspect()
	})
}

// isFreeFor reports whether the worker is known to have no other job on this broker.
func (s *session) isFreeFor(j job, now kafka.Timestamp) bool {
	held, _ := s.holding()
	return held == 0 && !s.debt.hasBeside(j, now)
}

// mayGet reports whether the worker gets a suspect now. A broker that is silent stops no queue: the attempt then proves nothing.
func (x *solo) mayGet(j job, now kafka.Timestamp) bool {
	return !x.isRunning() && (x.elsewhere <= unknownElsewhere && x.session.isFreeFor(j, now) || now >= x.impatient)
}

// gets is told of the suspect that the worker gets, and whether that is all that it has here.
func (x *solo) gets(t *term, j job, isAll bool, now kafka.Timestamp) {
	x.term, x.job, x.active = t, j, now
	x.isProven = x.elsewhere == freeElsewhere && now < x.until && isAll
}

// proves reports whether what the worker holds in a term is its only job. x may be nil.
func (x *solo) proves(t *term, now kafka.Timestamp) bool {
	return x != nil && x.isProven && x.term == t && now < x.until
}

// end frees the worker. x may be nil.
func (x *solo) end(d *Dispatcher) {
	if x == nil {
		return
	}
	x.session.solo = nil
	d.solos = slices.DeleteFunc(d.solos, func(other *solo) bool { return other == x })
	asked, _ := d.otherLeaders()
	for _, to := range asked {
		d.farewells = append(d.farewells, x.errand(to, 0, func(wire.Message) {}))
	}
	x.session.lookAgain()
	d.poke()
}

// otherLeaders are the brokers that may give a worker records, and can be asked not to. areAll is false if there are older ones.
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

func (x *solo) errand(to kafka.BrokerID, lasts int32, answered func(wire.Message)) *Errand {
	key := x.session.key
	q := &wire.ReserveWorkerRequest{Group: key.group, Member: key.member, Principal: string(key.principal), ID: x.id, Millis: lasts}
	return &Errand{To: to, Purpose: peer.Queue, Prepare: func() wire.Request { return q }, Answered: answered}
}

// takeSolos begins the rounds that are due, and says when the next one is.
func (d *Dispatcher) takeSolos(errands []*Errand, now kafka.Timestamp) (_ []*Errand, next time.Duration) {
	next = idleWake
	for _, x := range slices.Clone(d.solos) {
		if x.round == nil && now >= x.nextRound {
			errands = x.beginRound(d, errands, now)
		}
		if x.round == nil && x.session.solo == x {
			next = min(next, time.Duration(x.nextRound-now)*time.Millisecond)
		}
	}
	errands, d.farewells = append(errands, d.farewells...), nil
	return errands, next
}

func (x *solo) beginRound(d *Dispatcher, errands []*Errand, now kafka.Timestamp) []*Errand {
	if held, _ := x.session.holding(); held > 0 || x.elsewhere >= busyElsewhere || now < x.session.debt.until {
		x.active = now
	}
	if !x.isNeeded() || now > x.active+soloIdleMax {
		x.end(d)
		return errands
	}
	asked, areAll := d.otherLeaders()
	x.round = &round{began: now, pending: len(asked)}
	if !areAll {
		x.round.worst = unknownElsewhere
	}
	for _, to := range asked {
		errands = append(errands, x.errand(to, reservationLasts, func(response wire.Message) { x.answered(d, response) }))
	}
	if len(asked) == 0 {
		x.endRound(now)
	}
	return errands
}

func (x *solo) answered(d *Dispatcher, response wire.Message) {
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
	x.session.lookAgain()
}
