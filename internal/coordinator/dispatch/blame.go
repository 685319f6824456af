package dispatch

import (
	"math"

	"holdfast/internal/config"
	"holdfast/internal/coordinator/queue"
	"holdfast/internal/protocol/kafka"
)

// isExcused reports whether workers could not have acknowledged.
func (t *term) isExcused(now kafka.Timestamp) bool {
	return t.of.d.stopping || t.store.isFailing(now) || t.isSuspended()
}

// blame is for the records of a session that come back without a word.
func (t *term) blame(s *session, now kafka.Timestamp) queue.Blame {
	switch {
	case t.isExcused(now):
		return queue.Forgiven
	case s.solo.proves(t, now), t.of.d.o.Faults.Plants(t.of.d.o.Faults.AnyCrashCounts):
		return queue.Sole
	}
	return queue.Shared
}

// expire ends the locks and the pauses whose time is up.
func (t *term) expire(now kafka.Timestamp) {
	q := t.lease.Queue()
	if q == nil {
		return
	}
	lapsed := map[*session]int{}
	q.Expire(now, t.limits(), func(h queue.Holder, r queue.Range) queue.Blame {
		s := t.of.sessionOf(h)
		blame := t.blame(s, now)
		s.debt.add(t.of.id, r)
		if blame != queue.Forgiven {
			lapsed[s] += r.Len()
		}
		return blame
	})
	for s, records := range lapsed {
		held, _ := s.holding()
		s.pace.lapsed(records + held)
		t.warnOfLapse(records, now)
	}
}

// lapsesQuiet is the least time between two lines about the expired locks of a group, in milliseconds.
const lapsesQuiet = 60_000

func (t *term) warnOfLapse(records int, now kafka.Timestamp) {
	g := t.of.group
	if now < g.warnAfter {
		return
	}
	g.warnAfter = now + lapsesQuiet
	remedy := "ask for fewer records"
	if t.settings().Renew {
		remedy = "renew their locks or " + remedy
	}
	t.warn("locks of a share group have expired before their worker answered; raise its "+config.ShareLockKey+
		", or have the workers "+remedy, "records", records, "lock", t.settings().LockDuration)
}

// sessionOf finds a holder of locks: its seat stays as long as it has any.
func (p *sharePartition) sessionOf(h queue.Holder) *session {
	for _, s := range p.seats {
		if s.session.holder == h {
			return s.session
		}
	}
	return &session{}
}

// job is a record of a partition.
type job struct {
	id     kafka.TopicIDPartition
	offset kafka.Offset
}

// debt is the records whose locks have ended while their worker was silent. It may still be busy with them, or hang in one.
// Any acknowledgement shows that it goes on.
type debt struct {
	until kafka.Timestamp // 0: there is none
	only  job             // zero: there are several
}

func (d *debt) add(id kafka.TopicIDPartition, r queue.Range) {
	only := job{id, r.First}
	if r.Len() > 1 || d.until != 0 && d.only != only {
		only = job{}
	}
	*d = debt{until: math.MaxInt64, only: only}
}

// addUnknown is for the locks that end with a term. Their acknowledgements may go to another broker, so this debt passes.
func (d *debt) addUnknown(q *queue.Queue, h queue.Holder, l queue.Limits, now kafka.Timestamp) {
	if records, _ := q.Holding(h, l); records > 0 {
		*d = debt{until: max(d.until, now+l.Lock)}
	}
}

// hasBeside reports whether the worker owes the answer for any other record. The zero job is none.
func (d *debt) hasBeside(j job, now kafka.Timestamp) bool {
	return now < d.until && (d.only != j || j == job{})
}
