package isr

import "time"

// Rests reports whether time alone changes nothing: until the next event, Tick would do
// nothing, however late it came. So it is with a partition that nobody writes to.
func (l *Leader) Rests(now time.Time) bool {
	if l.Defers(now) {
		return false
	}
	for i := range l.replicas {
		r := &l.replicas[i]
		switch {
		case !r.holdUntil.IsZero():
			return false
		case l.pending, r.id == l.self: // no proposal is made, or not for its sake
		case r.committed:
			if !r.candidate || l.trailOf(r).end < l.end || l.spares(r, now) {
				return false
			}
		case r.candidate && l.isNear(r, now) && !l.spares(r, now):
			return false // it may join, or is being waited for
		}
	}
	return true
}

// Defers reports whether a proposal may have to wait because one was refused a moment ago. Then
// also a fetch that repeats the last one of its follower brings something about: the proposal,
// when its time has come. Otherwise one by a follower that has everything changes nothing.
func (l *Leader) Defers(now time.Time) bool { return !l.pending && now.Before(l.quietUntil) }
