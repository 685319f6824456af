package queue

import "holdfast/internal/protocol/kafka"

// Blame is how far a record answers for a delivery that has failed.
type Blame uint8

// The degrees.
const (
	// Forgiven: the worker could not have acknowledged it. Otherwise an outage of a broker would use up all attempts.
	Forgiven Blame = iota
	// Shared: it came back without a word, from a worker that may have held others. That uses up any attempt but the last.
	Shared
	// Sole: the same, from a worker that held no other record on any broker.
	Sole
	// Released: its worker has said so.
	Released
)

// Backoff is the pause after a record's first failure, which doubles with each further one up to Most. The zero value is none.
type Backoff struct{ First, Most kafka.Timestamp }

// after is the pause after so many failures.
func (b Backoff) after(failed int16) kafka.Timestamp {
	return min(b.First<<min(max(failed-1, 0), 30), max(b.First, b.Most))
}

// pauseSteps is into how many steps a pause is rounded up. Records that fail one after the other then stay one run.
const pauseSteps = 32

// end is when a pause ends that begins now; 0: there is none.
func (b Backoff) end(failed int16, now kafka.Timestamp) kafka.Timestamp {
	pause := b.after(failed)
	if pause == 0 {
		return 0
	}
	step := max(1, pause/pauseSteps)
	return (now + pause + step - 1) / step * step
}

// fail ends a delivery.
func (r *run) fail(b Blame, l Limits, now kafka.Timestamp) {
	if b == Forgiven {
		r.forgive()
		return
	}
	// A suspect that is released has crashed nothing, so it may have lost its attempts to the job beside it. It gets one back, and
	// with it a pause: after three such crashes, its last attempt would otherwise come in an outage that the others outlast.
	if b == Released && r.isSuspect && l.Backoff.First > 0 {
		r.count--
	}
	r.isSuspect = b != Released
	switch {
	case int(r.count) < l.Deliveries:
		r.retry(l, now)
	case b == Shared:
		r.count--
		r.retry(l, now)
	default:
		r.fate = fate{state: archiving, count: r.count, cause: Exhausted, isSuspect: r.isSuspect}
	}
}

// retry has a record wait for its next attempt.
func (r *run) retry(l Limits, now kafka.Timestamp) {
	r.fate = fate{count: r.count, isSuspect: r.isSuspect, until: l.Backoff.end(r.count, now)}
	if r.until != 0 {
		r.state = paused
	}
}

// forgive ends a delivery as if it had not begun.
func (r *run) forgive() { r.fate = fate{count: r.count - 1, isSuspect: r.isSuspect} }

// Shorten lets no pause last longer than one that would begin now.
func (q *Queue) Shorten(l Limits, now kafka.Timestamp) {
	if q.in[paused] == 0 {
		return
	}
	q.edit(q.all(), func(r *run) bool {
		if r.state == paused && l.Backoff.end(r.count, now) < r.until {
			r.retry(l, now)
			q.changed = true
		}
		return true
	})
}
