package log

import (
	"math"
	"slices"
	"sync"
	"time"
)

const (
	// trustFor is the maximum time for which verified bytes are served without verifying them again. Another
	// program may reload an evicted page from disk, and the kernel cannot distinguish such a page from one that was
	// never evicted.
	trustFor = 5 * time.Minute
	// joinWithin is the time during which a trusted range may be extended. The whole range expires together with
	// its oldest byte.
	joinWithin = trustFor / 5
	// trustedMax is the maximum number of trusted ranges per segment. Beyond that, ranges are joined, or dropped
	// and verified again.
	trustedMax = 16
	// freshFor is the time for which bytes that were just appended, or just seen in the page cache, are assumed to
	// be cached without a system call.
	freshFor = 50 * time.Millisecond
)

// trustedRange is a byte range [from, to) of a segment that this process has written or verified. The time `since`
// is measured from the opening of the log.
type trustedRange struct {
	from, to int64
	since    time.Duration
}

// trust tracks which bytes of a segment are known to be correct for as long as they stay in the page cache. The
// zero value trusts nothing. The type is safe for concurrent use, and takes no other lock while holding its mutex.
type trust struct {
	mu      sync.Mutex
	list    []trustedRange  // sorted and not overlapping
	fresh   trustedRange    // the most recently appended bytes
	seen    trustedRange    // the bytes that the kernel most recently reported as cached
	running []*verification // at most one for each goroutine that reads the segment
}

// noteWritten marks the newly appended bytes [from, to) as trusted.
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

// noteSeen records that the bytes [from, to) were just found in the page cache.
func (t *trust) noteSeen(from, to int64, now time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.seen.renew(from, to, now)
}

// renew extends x by [from, to) if x is still fresh and touches that range. Otherwise x is replaced by [from, to).
func (x *trustedRange) renew(from, to int64, now time.Duration) {
	if now-x.since >= freshFor || from > x.to || to < x.from {
		*x = trustedRange{from, to, now}
	}
	x.from, x.to = min(x.from, from), max(x.to, to)
}

func (x *trustedRange) isFresh(from, to int64, now time.Duration) bool {
	return x.from <= from && to <= x.to && now-x.since < freshFor
}

func (x *trustedRange) growsBy(from int64, now time.Duration) bool {
	return x.to == from && now-x.since < joinWithin
}

// verification is a verification in progress of the bytes from the position `from` on.
type verification struct {
	from int64
	// limit is the lowest position whose trust was revoked since the verification began. The bytes from there on may
	// have changed after they were read.
	limit int64
}

// begin must be called before bytes are read for verification. The caller must pass the result to finish.
func (t *trust) begin(from int64) *verification {
	t.mu.Lock()
	defer t.mu.Unlock()
	v := &verification{from: from, limit: math.MaxInt64}
	t.running = append(t.running, v)
	return v
}

// skip excludes the bytes before `position` from the verification v.
func (t *trust) skip(v *verification, position int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	v.from = max(v.from, position)
}

// finish ends the verification v, which has found the bytes [v.from, to) correct. Those bytes become trusted, up to
// the first byte whose trust was revoked meanwhile. After a failure, `to` is 0.
func (t *trust) finish(v *verification, to int64, now time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.running = slices.DeleteFunc(t.running, func(other *verification) bool { return other == v }); len(t.running) == 0 {
		t.running = nil
	}
	if to = min(to, v.limit); v.from < to {
		t.addLocked(v.from, to, now)
	}
}

func (t *trust) addLocked(from, to int64, now time.Duration) {
	t.list = slices.DeleteFunc(t.list, func(x trustedRange) bool { return now-x.since >= trustFor })
	t.removeLocked(from, to)
	at := 0
	for at < len(t.list) && t.list[at].from < from {
		at++
	}
	if at > 0 && t.list[at-1].growsBy(from, now) {
		t.list[at-1].to = to
		return
	}
	t.list = slices.Insert(t.list, at, trustedRange{from, to, now})
	t.boundLocked(at)
}

// boundLocked shortens a list of more than trustedMax ranges by one. It joins the two adjoining ranges that are
// closest in age, and the result expires with the older range. If no ranges adjoin, it drops the shortest range
// except the range at the index `keep`.
func (t *trust) boundLocked(keep int) {
	if len(t.list) <= trustedMax {
		return
	}
	join, closest := 0, time.Duration(math.MaxInt64)
	drop, shortest := 0, int64(math.MaxInt64)
	for i, x := range t.list {
		if i > 0 && t.list[i-1].to == x.from && (x.since-t.list[i-1].since).Abs() < closest {
			join, closest = i, (x.since - t.list[i-1].since).Abs()
		}
		if i != keep && x.to-x.from < shortest {
			drop, shortest = i, x.to-x.from
		}
	}
	if join > 0 {
		before, x := &t.list[join-1], t.list[join]
		before.to, before.since, drop = x.to, min(before.since, x.since), join
	}
	t.list = slices.Delete(t.list, drop, drop+1)
}

// revoke marks the bytes [from, to) as untrusted, because they were changed or may be reloaded from disk.
func (t *trust) revoke(from, to int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, v := range t.running {
		if v.from < to {
			v.limit = min(v.limit, from)
		}
	}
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
			behind := trustedRange{to, x.to, x.since}
			x.to = from
			t.list = slices.Insert(t.list, i+1, behind)
			t.boundLocked(-1)
			return
		}
	}
	t.list = slices.DeleteFunc(t.list, func(x trustedRange) bool { return x.from == x.to })
}

// unverified returns the first run [first, after) of untrusted bytes in [from, to). If all bytes are trusted,
// first >= after. The result `fresh` is true if [from, to) was in the page cache a moment ago.
func (t *trust) unverified(from, to int64, now time.Duration) (first, after int64, fresh bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	first, after = from, to
	for _, x := range t.list {
		switch {
		case x.to <= first || now-x.since >= trustFor:
		case x.from <= first:
			first = x.to
		default:
			after = min(after, x.from)
		}
	}
	return first, after, t.fresh.isFresh(from, to, now) || t.seen.isFresh(from, to, now)
}

// within returns the trusted parts of the byte range [from, to).
func (t *trust) within(from, to int64, now time.Duration) (list []trustedRange) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, x := range t.list {
		if x.from < to && x.to > from && now-x.since < trustFor {
			list = append(list, trustedRange{max(x.from, from), min(x.to, to), x.since})
		}
	}
	return list
}
