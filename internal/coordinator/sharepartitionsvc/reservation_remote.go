package sharepartitionsvc

import (
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// remoteReservation records that another broker has reserved a consumer to test a suspected poison record. This
// broker gives the consumer no records meanwhile. The consumer need not have a session on this broker yet.
type remoteReservation struct {
	id    int64
	until kafka.Timestamp
}

// reserveConsumer serves another broker's request to begin, renew or end the reservation of a consumer. It returns
// whether the consumer is idle on this broker, is busy, or is already reserved by this broker.
func (d *Dispatcher) reserveConsumer(q *wire.ReserveWorkerRequest) wire.Reservation {
	d.mu.Lock()
	defer d.unlock()
	key, now := sessionKey{q.Group, q.Member, kafka.Principal(q.Principal)}, d.now()
	s := d.sessions[key]
	if s != nil && s.reservation != nil && q.Millis > 0 {
		if s.reservation.id > q.ID || s.reservation.remote != notQueried {
			return wire.ConsumerTaken
		}
		s.reservation.end(d)
	}
	others := slices.DeleteFunc(d.reserved[key], func(r remoteReservation) bool { return r.id == q.ID })
	d.reserved[key] = append(others, remoteReservation{q.ID, now + kafka.Timestamp(min(q.Millis, reservationTTL))})
	d.wakeRunLoop()
	if s != nil && !s.isFreeFor(recordID{}, now) || d.recentlyClosed.mayHave(key, now) {
		return wire.ConsumerBusy
	}
	return wire.ConsumerIdle
}

func (d *Dispatcher) isReserved(s *session) bool { return len(d.reserved[s.key]) > 0 }

// endReservations removes the expired reservations of other brokers, and returns the delay until the next one
// expires.
func (d *Dispatcher) endReservations(now kafka.Timestamp) (next time.Duration) {
	next = idleWake
	for key, list := range d.reserved {
		list = slices.DeleteFunc(list, func(r remoteReservation) bool { return r.until <= now })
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
type closedSessions struct {
	newer, older map[sessionKey]bool
	since        kafka.Timestamp // since is when the map `newer` was started.
}

// A closed session is remembered for one to two times closedSessionLinger, in milliseconds. If closedSessionsMax
// sessions close within one such period, every session counts as recently closed.
const (
	closedSessionLinger = 10_000
	closedSessionsMax   = 50_000
)

func (l *closedSessions) rotate(now kafka.Timestamp) {
	switch {
	case now >= l.since+2*closedSessionLinger:
		*l = closedSessions{since: now}
	case now >= l.since+closedSessionLinger:
		*l = closedSessions{older: l.newer, since: l.since + closedSessionLinger}
	}
}

func (l *closedSessions) add(key sessionKey, now kafka.Timestamp) {
	if l.rotate(now); l.newer == nil {
		l.newer = map[sessionKey]bool{}
	}
	if len(l.newer) < closedSessionsMax {
		l.newer[key] = true
	}
}

func (l *closedSessions) mayHave(key sessionKey, now kafka.Timestamp) bool {
	l.rotate(now)
	return l.newer[key] || l.older[key] || max(len(l.newer), len(l.older)) >= closedSessionsMax
}
