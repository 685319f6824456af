package dispatch

import (
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// remoteReservation records that another broker has reserved a consumer to test a suspected poison record. This
// broker gives the consumer no records meanwhile. The consumer need not have a session on this broker yet.
type reservation struct {
	id    int64
	until kafka.Timestamp
}

// reserveConsumer serves another broker's request to begin, renew or end the reservation of a consumer. It returns
// whether the consumer is idle on this broker, is busy, or is already reserved by this broker.
func (d *Dispatcher) reserveWorker(q *wire.ReserveWorkerRequest) wire.Reservation {
	d.mu.Lock()
	defer d.unlock()
	key, now := sessionKey{q.Group, q.Member, kafka.Principal(q.Principal)}, d.now()
	s := d.sessions[key]
	if s != nil && s.solo != nil && q.Millis > 0 {
		if s.solo.id > q.ID || s.solo.elsewhere != unasked {
			return wire.WorkerTaken
		}
		s.solo.end(d)
	}
	others := slices.DeleteFunc(d.reserved[key], func(r reservation) bool { return r.id == q.ID })
	d.reserved[key] = append(others, reservation{q.ID, now + kafka.Timestamp(min(q.Millis, reservationLasts))})
	d.poke()
	if s != nil && !s.isFreeFor(recordID{}, now) || d.leavers.mayHave(key, now) {
		return wire.WorkerBusy
	}
	return wire.WorkerIdle
}

func (d *Dispatcher) isReserved(s *session) bool { return len(d.reserved[s.key]) > 0 }

// endReservations removes the expired reservations of other brokers, and returns the delay until the next one
// expires.
func (d *Dispatcher) endReservations(now kafka.Timestamp) (next time.Duration) {
	next = idleWake
	for key, list := range d.reserved {
		list = slices.DeleteFunc(list, func(r reservation) bool { return r.until <= now })
		for _, r := range list {
			next = min(next, time.Duration(r.until-now)*time.Millisecond)
		}
		if d.reserved[key] = list; len(list) > 0 {
			continue
		}
		delete(d.reserved, key)
		if s := d.sessions[key]; s != nil {
			s.wakeFetch()
		}
	}
	return next
}

// closedSessions remembers the consumers whose sessions ended recently. A consumer that crashes on a record loses
// its sessions one after the other, and would otherwise appear to hold no records in between.
type leavers struct {
	newer, older map[sessionKey]bool
	since        kafka.Timestamp // since is when the map `newer` was started.
}

// A closed session is remembered for one to two times closedSessionLinger, in milliseconds. If closedSessionsMax
// sessions close within one such period, every session counts as recently closed.
const (
	leavingLasts = 10_000
	leaversMax   = 50_000
)

func (l *leavers) age(now kafka.Timestamp) {
	switch {
	case now >= l.since+2*leavingLasts:
		*l = leavers{since: now}
	case now >= l.since+leavingLasts:
		*l = leavers{older: l.newer, since: l.since + leavingLasts}
	}
}

func (l *leavers) add(key sessionKey, now kafka.Timestamp) {
	if l.age(now); l.newer == nil {
		l.newer = map[sessionKey]bool{}
	}
	if len(l.newer) < leaversMax {
		l.newer[key] = true
	}
}

func (l *leavers) mayHave(key sessionKey, now kafka.Timestamp) bool {
	l.age(now)
	return l.newer[key] || l.older[key] || max(len(l.newer), len(l.older)) >= leaversMax
}
