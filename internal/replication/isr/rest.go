package isr

import "time"

// IsIdle reports whether no ISR shrink or expand can become due through time alone, so that Tick would do nothing
// until the next event. This is the usual state of a partition without writes.
func (l *Leader) IsIdle(now time.Time) bool {
	if l.IsBackingOff(now) {
		return false
	}
	for i := range l.replicas {
		r := &l.replicas[i]
		switch {
		case !r.holdUntil.IsZero():
			return false
		case l.pending, r.id == l.self: // No ISR change is proposed while another is pending, and none for the leader itself.
		case r.committed:
			if !r.candidate || l.trailOf(r).end < l.end || l.shouldShrinkOut(r, now) {
				return false
			}
		case r.candidate && l.isNear(r, now) && !l.shouldShrinkOut(r, now):
			return false // The ISR may expand to include this replica, or the high watermark is waiting for it.
		}
	}
	return true
}

// IsBackingOff reports whether ISR shrink and expand proposals are delayed because the controller just rejected
// one. During the backoff, even a repeated fetch matters, because it may trigger the delayed proposal. At other
// times, a repeated fetch from a caught-up follower changes nothing.
func (l *Leader) IsBackingOff(now time.Time) bool { return !l.pending && now.Before(l.quietUntil) }
