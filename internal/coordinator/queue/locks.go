package queue

import "holdfast/internal/protocol/kafka"

// Hand begins the locks of what was offered, as its reply leaves.
func (q *Queue) Hand(h Holder, deliveries []Delivery, until kafka.Timestamp) {
	q.editOffered(h, deliveries, func(r *run) { r.state, r.until = acquired, until })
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

// Blame is whether a lock that ends without a word counts as a failed delivery.
type Blame bool

// It does not while the worker could not have acknowledged, or an outage would use up all attempts.
const (
	Counts   Blame = true
	Forgiven Blame = false
)

// Expire ends the locks whose time is up. It reports whether there were any.
func (q *Queue) Expire(now kafka.Timestamp, l Limits, b Blame) bool {
	return q.unlock(l, b, func(r *run) bool { return r.isLocked() && r.until <= now })
}

// Leave ends all that a holder has. It reports whether there was anything.
func (q *Queue) Leave(h Holder, l Limits, b Blame) bool {
	return q.unlock(l, b, func(r *run) bool { return r.holder == h })
}

func (q *Queue) unlock(l Limits, b Blame, ends func(*run) bool) (ended bool) {
	q.edit(q.all(), func(r *run) bool {
		if !ends(r) {
			return true
		}
		ended = true
		if b == Forgiven || r.state == offered {
			r.forgive()
			return true
		}
		r.fail(l)
		q.changed = true
		return true
	})
	return ended
}

// NextExpiry is when the first lock ends.
func (q *Queue) NextExpiry() (at kafka.Timestamp, ok bool) {
	for i := range q.runs {
		if r := &q.runs[i]; r.isLocked() && (!ok || r.until < at) {
			at, ok = r.until, true
		}
	}
	return at, ok
}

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
	for i := range q.runs {
		r := &q.runs[i]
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
