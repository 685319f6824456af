package sharepartition

import "holdfast/internal/protocol/kafka"

// FailureKind says how a delivery has failed, which decides whether it counts towards the record's delivery limit.
type FailureKind uint8

// The kinds of failed deliveries.
const (
	// BrokerFault means that the broker prevented the consumer from acknowledging. The delivery is not counted,
	// because otherwise a broker outage would use up all attempts.
	BrokerFault FailureKind = iota
	// SilentShared means that the lock ended without an acknowledgement, and the consumer may have held other
	// records too. The delivery is counted unless it was the last attempt.
	SilentShared
	// SilentSole means that the lock ended without an acknowledgement, and the consumer held no other record on any
	// broker. The delivery is always counted.
	SilentSole
	// Released means that the consumer released the record explicitly.
	Released
)

// Backoff configures the delay before a failed record is delivered again. The delay is First after the first
// failure, and doubles with each further failure up to Max. The zero value means no delay.
type Backoff struct{ First, Max kafka.Timestamp }

// delayAfter returns the retry delay for a record whose delivery has failed `failed` times.
func (b Backoff) delayAfter(failed int16) kafka.Timestamp {
	return min(b.First<<min(max(failed-1, 0), 30), max(b.First, b.Max))
}

// pauseSteps sets the granularity of retry backoffs: the end time is rounded up to a multiple of 1/pauseSteps of
// the delay. Records that fail shortly after each other then remain one run.
const pauseSteps = 32

// end returns when a retry backoff that begins at `now` ends, or 0 if no backoff is configured.
func (b Backoff) end(failed int16, now kafka.Timestamp) kafka.Timestamp {
	pause := b.delayAfter(failed)
	if pause == 0 {
		return 0
	}
	step := max(1, pause/pauseSteps)
	return (now + pause + step - 1) / step * step
}

// fail ends a failed delivery. The records wait for another attempt, or enter the Archiving state if they have
// reached the delivery limit.
func (r *run) fail(b FailureKind, l Limits, now kafka.Timestamp) {
	if b == BrokerFault {
		r.undoDelivery()
		return
	}
	// A suspected poison record that is released has not crashed its consumer, so another record of the same
	// delivery may have caused the earlier failures. The record gets one attempt back, and thereby one more
	// backoff. Otherwise, after three crashes that it did not cause, a short outage of the application could use up
	// its last attempt.
	if b == Released && r.isSuspect && l.Backoff.First > 0 {
		r.count--
	}
	r.isSuspect = b != Released
	switch {
	case int(r.count) < l.Deliveries:
		r.retry(l, now)
	case b == SilentShared:
		r.count--
		r.retry(l, now)
	default:
		r.runStatus = runStatus{state: archiving, count: r.count, cause: Exhausted, isSuspect: r.isSuspect}
	}
}

// retry makes the records wait for their retry backoff, or makes them available at once if there is no backoff.
func (r *run) retry(l Limits, now kafka.Timestamp) {
	r.runStatus = runStatus{count: r.count, isSuspect: r.isSuspect, until: l.Backoff.end(r.count, now)}
	if r.until != 0 {
		r.state = paused
	}
}

// undoDelivery makes the records available again, without counting the current delivery.
func (r *run) undoDelivery() { r.runStatus = runStatus{count: r.count - 1, isSuspect: r.isSuspect} }

// ShortenBackoffs shortens every running retry backoff that would end later than one that begins now under the
// limits l.
func (q *State) ShortenBackoffs(l Limits, now kafka.Timestamp) {
	if q.countByState[paused] == 0 {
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
