package queue

import "holdfast/internal/protocol/kafka"

// Hand begins the locks of what was offered, as its reply leaves.
func (q *Queue) Hand(h Holder, deliveries []Delivery, until kafka.Timestamp) {
	q.editOffered(h, deliveries, func(r *run) {
		r.state, r.until = acquired, until
		if r.count > 1 {
			q.counters.Redeliveries += int64(r.Len())
		}
	})
}

// Withdraw takes back what was offered in a reply that will not leave. No delivery is counted.
func (q *Queue) Withdraw(h Holder, deliveries []Delivery) {
	q.editOffered(h, deliveries, (*run).forgive)
}

func (q *Queue) editOffered(h Holder, deliveries []Delivery, change func(*run)) {
	for _, d := range deliveries {
		q.edit(d.Range, func(r *run) bool {
			if r.holder == h && r.state == offered {
				change(r)
			}
			return true
		})
	}
}

// Extend makes a holder's locks last longer.
func (q *Queue) Extend(h Holder, by kafka.Timestamp) {
	for i := range q.runs {
		if r := &q.runs[i]; r.holder == h && r.isLocked() {
			r.until += by
		}
	}
}

// Expire ends the locks and the pauses whose time is up. blame is asked for each lock that ends.
func (q *Queue) Expire(now kafka.Timestamp, l Limits, blame func(Holder, Range) Blame) {
	if q.due == 0 || q.due > now {
		return
	}
	q.due = 0
	q.edit(q.all(), func(r *run) bool {
		switch {
		case r.until == 0 || r.until > now:
		case r.state == paused:
			r.state, r.until = available, 0
			q.changed = true // or the next leader would pause it again
		default:
			b := blame(r.holder, r.Range)
			if b != Forgiven {
				q.counters.ExpiredLocks += int64(r.Len())
				q.changed = true
			}
			r.fail(b, l, now)
		}
		return true
	})
}

// Leave ends all that a holder has.
func (q *Queue) Leave(h Holder, l Limits, now kafka.Timestamp, b Blame) {
	q.edit(q.all(), func(r *run) bool {
		switch {
		case r.holder != h:
		case r.state == offered:
			r.forgive()
		default:
			r.fail(b, l, now)
			q.changed = q.changed || b != Forgiven
		}
		return true
	})
}

// NextExpiry is a time before which no lock and no pause ends.
func (q *Queue) NextExpiry() (at kafka.Timestamp, ok bool) { return q.due, q.due != 0 }

// Attempt is how near a delivery is to the limit.
type Attempt uint8

// The attempts, by rising risk.
const (
	FirstAttempt Attempt = iota
	Retry
	LastAttempt
)

// Holding counts the records that a holder has, and tells the riskiest attempt among them. A record whose lock was renewed
// has not crashed its worker, and may take an hour, so it counts as a first attempt.
func (q *Queue) Holding(h Holder, l Limits) (records int, worst Attempt) {
	for i, left := len(q.runs)-1, q.held(); left > 0; i-- { // paused runs are mostly the older ones
		r := &q.runs[i]
		if r.holder != 0 {
			left -= r.Len()
		}
		if r.holder != h {
			continue
		}
		records += r.Len()
		switch {
		case r.state == renewed:
		case l.isLast(r.count - 1):
			worst = LastAttempt
		case r.count > 1:
			worst = max(worst, Retry)
		}
	}
	return records, worst
}

// Has reports whether a holder has a record.
func (q *Queue) Has(h Holder, offset kafka.Offset) bool {
	rest := q.from(offset)
	return len(rest) > 0 && rest[0].First <= offset && rest[0].holder == h
}
