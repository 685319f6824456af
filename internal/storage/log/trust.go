package log

import (
	"slices"
	"sync"
	"time"
)

const (
	// trustFor is how long bytes stay trusted at most. Another program may read a file back into the page cache, and no system
	// tells such a page from one that has never left.
	trustFor = 5 * time.Minute
	// joinWithin is how long a trusted stretch grows. All of it ends with its oldest byte.
	joinWithin = trustFor / 5
	// trustedMax is how many stretches of a segment are kept. The oldest gives way, and is verified again.
	trustedMax = 16
	// freshFor is how long bytes that were appended, or seen in the page cache, count as being there without a system call.
	freshFor = 50 * time.Millisecond
)

// trusted is [from, to) of a segment, which this process has written or verified. Times count from the opening of the log.
type trusted struct {
	from, to int64
	since    time.Duration
}

// trust says which bytes of a segment are known to be right for as long as they stay in memory. The zero value trusts nothing.
// It is safe for concurrent use, and its mutex is a leaf.
type trust struct {
	mu      sync.Mutex
	list    []trusted // ascending and apart
	fresh   trusted   // the latest appends
	seen    trusted   // what the system has last said to be in memory
	revoked int       // calls of revoke
}

// noteWritten trusts an append.
func (t *trust) noteWritten(from, to int64, now time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.fresh.renew(from, to, now)
	if n := len(t.list); n > 0 && t.list[n-1].growsBy(from, now) {
		t.list[n-1].to = to
		return
	}
	t.addLocked(from, to, now)
}

// noteSeen notes that [from, to) is in memory.
func (t *trust) noteSeen(from, to int64, now time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.seen.renew(from, to, now)
}

// renew adds [from, to) to a fresh stretch that it touches, and replaces any other.
func (x *trusted) renew(from, to int64, now time.Duration) {
	if now-x.since >= freshFor || from > x.to || to < x.from {
		*x = trusted{from, to, now}
	}
	x.from, x.to = min(x.from, from), max(x.to, to)
}

func (x *trusted) isFresh(from, to int64, now time.Duration) bool {
	return x.from <= from && to <= x.to && now-x.since < freshFor
}

func (x *trusted) growsBy(from int64, now time.Duration) bool {
	return x.to == from && now-x.since < joinWithin
}

// revocations is for noteVerified.
func (t *trust) revocations() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.revoked
}

// noteVerified trusts what was found right, unless bytes have changed since revocations was called before it was read.
func (t *trust) noteVerified(from, to int64, now time.Duration, revocations int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.revoked == revocations && from < to {
		t.addLocked(from, to, now)
	}
}

func (t *trust) addLocked(from, to int64, now time.Duration) {
	t.list = slices.DeleteFunc(t.list, func(x trusted) bool { return now-x.since >= trustFor })
	t.removeLocked(from, to)
	at := 0
	for at < len(t.list) && t.list[at].from < from {
		at++
	}
	if at > 0 && t.list[at-1].growsBy(from, now) {
		t.list[at-1].to = to
		return
	}
	t.list = slices.Insert(t.list, at, trusted{from, to, now})
	t.boundLocked()
}

func (t *trust) boundLocked() {
	if len(t.list) <= trustedMax {
		return
	}
	oldest := 0
	for i, x := range t.list {
		if x.since < t.list[oldest].since {
			oldest = i
		}
	}
	t.list = slices.Delete(t.list, oldest, oldest+1)
}

// revoke ends the trust in [from, to): it may come from the disk, or was changed.
func (t *trust) revoke(from, to int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.revoked++
	t.removeLocked(from, to)
}

func (t *trust) removeLocked(from, to int64) {
	for i := range t.list {
		switch x := &t.list[i]; {
		case x.to <= from || x.from >= to:
		case x.from >= from:
			x.from = min(to, x.to)
		case x.to <= to:
			x.to = from
		default:
			behind := trusted{to, x.to, x.since}
			x.to = from
			t.list = slices.Insert(t.list, i+1, behind)
			t.boundLocked()
			return
		}
	}
	t.list = slices.DeleteFunc(t.list, func(x trusted) bool { return x.from == x.to })
}

// doubt is the shortest stretch that holds all bytes of [from, to) which are not trusted; first is not below after if all are.
// fresh says that [from, to) was in memory a moment ago.
func (t *trust) doubt(from, to int64, now time.Duration) (first, after int64, fresh bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	first, after = from, to
	for _, x := range t.list {
		if x.from <= first && first < x.to && now-x.since < trustFor {
			first = x.to
		}
	}
	for i := len(t.list) - 1; i >= 0 && first < after; i-- {
		if x := t.list[i]; x.from < after && after <= x.to && now-x.since < trustFor {
			after = x.from
		}
	}
	return first, after, t.fresh.isFresh(from, to, now) || t.seen.isFresh(from, to, now)
}

// within lists what is trusted of [from, to).
func (t *trust) within(from, to int64, now time.Duration) (list []trusted) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, x := range t.list {
		if x.from < to && x.to > from && now-x.since < trustFor {
			list = append(list, trusted{max(x.from, from), min(x.to, to), x.since})
		}
	}
	return list
}
