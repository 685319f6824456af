package sharepartitionsvc

import (
	"math"

	"holdfast/internal/config"
	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/protocol/kafka"
)

// isBrokerAtFault reports whether consumers were unable to acknowledge because of this broker: it is stopping, it
// cannot store the share-partition's state, or its leadership is suspended.
func (t *leaderState) isBrokerAtFault(now kafka.Timestamp) bool {
	return t.owner.d.stopping || t.store.isFailing(now) || t.isSuspended()
}

// failureKind classifies the failed delivery of records whose locks end without an acknowledgement from the session
// s.
func (t *leaderState) failureKind(s *session, now kafka.Timestamp) sharepartition.FailureKind {
	switch {
	case t.isBrokerAtFault(now):
		return sharepartition.BrokerFault
	case s.reservation.proves(t, now), t.owner.d.o.Faults.Plants(t.owner.d.o.Faults.AnyCrashCounts):
		return sharepartition.SilentSole
	}
	return sharepartition.SilentShared
}

// expire ends the share-partition's expired acquisition locks and retry backoffs, and lowers the record limit of
// the sessions that let locks expire.
func (t *leaderState) expire(now kafka.Timestamp) {
	q := t.lease.State()
	if q == nil {
		return
	}
	lapsed := map[*session]int{}
	q.Expire(now, t.limits(), func(h sharepartition.Holder, r sharepartition.Range) sharepartition.FailureKind {
		s := t.owner.sessionOf(h)
		blame := t.failureKind(s, now)
		s.overdue.add(t.owner.id, r)
		if blame != sharepartition.BrokerFault {
			lapsed[s] += r.Len()
		}
		return blame
	})
	for s, records := range lapsed {
		held, _ := s.holding()
		s.pace.onLocksExpired(records + held)
		t.warnOfExpiredLocks(records, now)
	}
}

// expiryWarnInterval is the minimum time between two log lines about the expired locks of one group, in
// milliseconds.
const expiryWarnInterval = 60_000

func (t *leaderState) warnOfExpiredLocks(records int, now kafka.Timestamp) {
	g := t.owner.group
	if now < g.warnAfter {
		return
	}
	g.warnAfter = now + expiryWarnInterval
	remedy := "ask for fewer records"
	if t.settings().Renew {
		remedy = "renew their locks or " + remedy
	}
	t.warn("locks of a share group have expired before their worker answered; raise its "+config.ShareLockKey+
		", or have the workers "+remedy, "records", records, "lock", t.settings().LockDuration)
}

// sessionOf returns the session with the lock holder id h, or an empty session if there is none. A session stays
// attached to a share-partition as long as it holds locks there.
func (p *sharePartition) sessionOf(h sharepartition.Holder) *session {
	for _, s := range p.sessions {
		if s.session.holder == h {
			return s.session
		}
	}
	return &session{}
}

// recordID identifies a record by partition and offset.
type recordID struct {
	id     kafka.TopicIDPartition
	offset kafka.Offset
}

// overdueAcks tracks the records whose locks expired without an acknowledgement from a consumer. The consumer may
// still be processing these records, or hang on one of them. Any acknowledgement shows that the consumer is making
// progress, and resets this value.
type overdueAcks struct {
	until kafka.Timestamp // until is the time up to which the records count as overdue, or 0 if there are none.
	only  recordID        // only is the overdue record if there is exactly one, and zero if there are several.
}

func (d *overdueAcks) add(id kafka.TopicIDPartition, r sharepartition.Range) {
	only := recordID{id, r.First}
	if r.Len() > 1 || d.until != 0 && d.only != only {
		only = recordID{}
	}
	*d = overdueAcks{until: math.MaxInt64, only: only}
}

// addUnknown notes that the holder h had locks when this broker's leadership ended. The acknowledgements may go to
// another broker, so these records count as overdue for only one lock duration.
func (d *overdueAcks) addUnknown(q *sharepartition.State, h sharepartition.Holder, l sharepartition.Limits, now kafka.Timestamp) {
	if records, _ := q.Holding(h, l); records > 0 {
		*d = overdueAcks{until: max(d.until, now+l.Lock)}
	}
}

// hasOtherThan reports whether the consumer has an overdue acknowledgement for any record other than j. With a zero
// j, every overdue record counts.
func (d *overdueAcks) hasOtherThan(j recordID, now kafka.Timestamp) bool {
	return now < d.until && (d.only != j || j == recordID{})
}
