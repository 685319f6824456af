package fetcher

import (
	"maps"
	"slices"
	"time"

	"holdfast/internal/replication/partition"
)

// touchEvery is how often partitions are looked for that have lost touch with their leaders.
const touchEvery = time.Second

// touch is which followers of one leader hear from it. Only an answer that has arrived whole counts: a link that loses large
// packets takes requests, and never brings the records. leader.mu guards it.
type touch struct {
	answered time.Time // the session's last answer, which speaks for all partitions in the session
	silent   bool      // that was too long ago, and the partitions have been told
	// outside are the followers for which the session does not speak, since when.
	outside map[*follower]time.Time
}

// left notes that a follower waits outside the session.
func (t *touch) left(n *follower, now time.Time) {
	if _, known := t.outside[n]; !known {
		t.outside[n] = now
	}
}

// heard notes that a follower has taken an answer over.
func (t *touch) heard(n *follower) {
	delete(t.outside, n)
	n.setOutOfTouch(t.silent)
}

func (n *follower) setOutOfTouch(out bool) {
	if n.outOfTouch != out {
		n.outOfTouch = out
		n.p.SetOutOfTouch(out)
	}
}

// judgeTouchLocked tells the partitions whether they are in touch. It looks at those in the session only when the session
// falls silent or is answered again.
func (l *leader) judgeTouchLocked(now time.Time) {
	t, limit := &l.mu.touch, l.f.o.Wait+partition.OutOfTouchAfter
	if silent := now.Sub(t.answered) > limit; silent != t.silent {
		t.silent = silent
		for _, n := range l.mu.followers {
			n.setOutOfTouch(silent)
		}
	}
	for n, since := range t.outside {
		n.setOutOfTouch(t.silent || now.Sub(since) > limit)
	}
}

func (f *Fetcher) judgeTouch() {
	f.mu.Lock()
	leaders := slices.Collect(maps.Values(f.mu.leaders))
	f.mu.Unlock()
	for _, l := range leaders {
		l.mu.Lock()
		l.judgeTouchLocked(l.clock().Now())
		l.mu.Unlock()
	}
}
