package sharepartition

import "holdfast/internal/protocol/kafka"

// StartLocks starts the acquisition locks of the records offered to h, at the moment when the response is sent. The
// locks expire at `until`.
func (q *State) StartLocks(h Holder, deliveries []Delivery, until kafka.Timestamp) {
	q.editOffered(h, deliveries, func(r *run) {
		r.state, r.until = acquired, until
		if r.count > 1 {
			q.counters.Redeliveries += int64(r.Len())
		}
	})
}

// Withdraw makes offered records available again because their response will not be sent. No delivery is counted.
func (q *State) Withdraw(h Holder, deliveries []Delivery) {
	q.editOffered(h, deliveries, (*run).undoDelivery)
}

func (q *State) editOffered(h Holder, deliveries []Delivery, change func(*run)) {
	for _, d := range deliveries {
		q.edit(d.Range, func(r *run) bool {
			if r.holder == h && r.state == offered {
				change(r)
			}
			return true
		})
	}
}

// Extend extends all acquisition locks of the holder h by `by` milliseconds.
func (q *State) Extend(h Holder, by kafka.Timestamp) {
	for i := range q.runs {
		if r := &q.runs[i]; r.holder == h && r.isLocked() {
			r.until += by
		}
	}
}

// Expire ends the acquisition locks and retry backoffs that have expired. It calls `blame` for each expired lock to
// classify the failure.
func (q *State) Expire(now kafka.Timestamp, l Limits, blame func(Holder, Range) FailureKind) {
	if q.due == 0 || q.due > now {
		return
	}
	q.due = 0
	q.edit(q.all(), func(r *run) bool {
		switch {
		case r.until == 0 || r.until > now:
		case r.state == paused:
			r.state, r.until = available, 0
			q.changed = true // Store the end of the backoff, or the next leader would delay the records again.
		default:
			b := blame(r.holder, r.Range)
			if b != BrokerFault {
				q.counters.ExpiredLocks += int64(r.Len())
				q.changed = true
			}
			r.fail(b, l, now)
		}
		return true
	})
}

// ReleaseAll takes back all records of the holder h. Acquired records fail with the kind b, and records that were
// only offered count as not delivered.
func (q *State) ReleaseAll(h Holder, l Limits, now kafka.Timestamp, b FailureKind) {
	q.edit(q.all(), func(r *run) bool {
		switch {
		case r.holder != h:
		case r.state == offered:
			r.undoDelivery()
		default:
			r.fail(b, l, now)
			q.changed = q.changed || b != BrokerFault
		}
		return true
	})
}

// NextExpiry returns a time before which no lock and no retry backoff ends. If ok is false, no lock or backoff is
// running.
func (q *State) NextExpiry() (at kafka.Timestamp, ok bool) { return q.due, q.due != 0 }

// Attempt classifies a delivery by how close the record is to the delivery limit.
type Attempt uint8

// The classes of delivery attempts, in order of increasing closeness to the delivery limit.
const (
	FirstAttempt Attempt = iota
	Retry
	LastAttempt
)

// Holding returns how many records h holds, and the highest Attempt among them. A record whose lock was renewed
// counts as a first attempt, because it has not crashed its consumer and may take an hour to process.
func (q *State) Holding(h Holder, l Limits) (records int, worst Attempt) {
	// Search from the end, because the runs that wait for a retry are mostly the older ones.
	for i, left := len(q.runs)-1, q.held(); left > 0; i-- {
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

// Has reports whether the record at `offset` is offered to or acquired by the holder h.
func (q *State) Has(h Holder, offset kafka.Offset) bool {
	rest := q.runsFrom(offset)
	return len(rest) > 0 && rest[0].First <= offset && rest[0].holder == h
}
