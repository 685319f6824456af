package sharepartition

import "holdfast/internal/protocol/kafka"

// FetchLimit says how many more records a fetch may acquire, and of which kind.
type FetchLimit struct {
	Records int // Records is a soft limit: once it is reached, the fetch only completes the current batch.
	Max     int // Max is a hard limit, which may split a batch.
	Mode    FetchMode
}

// FetchMode says which records a fetch may acquire, depending on how their earlier deliveries failed.
type FetchMode uint8

// The fetch modes. ModeNormal acquires neither records in their last attempt nor the suspects that need
// ModeSuspect.
const (
	ModeNormal FetchMode = iota
	// ModeLastAttempt may also acquire a record for its last delivery attempt. The fetch then gets no other record.
	ModeLastAttempt
	// ModeSuspect acquires a single suspected poison record for one of its last two delivery attempts. The consumer
	// must hold no other record on any broker. There are two such attempts, because otherwise one badly timed
	// consumer shutdown would send a good record to the dead letter topic.
	ModeSuspect
)

// modeFor returns the fetch mode that is needed to acquire the available records in r.
func (l Limits) modeFor(r *run) FetchMode {
	switch {
	case r.isSuspect && l.isLast(r.count+1):
		return ModeSuspect
	case l.isLast(r.count):
		return ModeLastAttempt
	}
	return ModeNormal
}

func (d FetchMode) allows(r *run, l Limits) bool {
	needed := l.modeFor(r)
	return r.state == available && (needed == d || needed == ModeNormal && d == ModeLastAttempt)
}

// ReadResult describes which offsets of a log read hold deliverable records.
type ReadResult struct {
	Range           // Range is the range of offsets that was read.
	Records []Range // Records are the deliverable offsets, in order. Each range lies within one batch.
	Lost    []Range // Lost are the offsets, in order, whose records an operator has recorded as lost.
}

// Delivery is a range of records that are delivered to a consumer, with their delivery count.
type Delivery struct {
	Range
	Count int16
}

// Acquisition holds the records that one call of Acquire has given to a fetch.
type Acquisition struct {
	Deliveries []Delivery
	Records    int
	// Enough is true if the records have failed so often that the fetch should acquire no others with them.
	Enough bool
}

// Append appends d to the list, or extends the last element if d is adjacent to it and has the same delivery count.
func Append(list []Delivery, d Delivery) []Delivery {
	if n := len(list); n > 0 && list[n-1].End == d.First && list[n-1].Count == d.Count {
		list[n-1].End = d.End
		return list
	}
	return append(list, d)
}

func (l Limits) isLast(failed int16) bool { return int(failed)+1 >= l.Deliveries }

// NextEligible returns the first range of offsets that a fetch in mode d could acquire if the log is readable up to
// the offset `end`. The range is empty if there are none.
func (q *State) NextEligible(d FetchMode, l Limits, end kafka.Offset) Range {
	left := q.countByState[available]
	if d == ModeSuspect && q.suspects == 0 {
		return Range{}
	}
	for i := 0; left > 0; i++ {
		r := &q.runs[i]
		if r.state != available {
			continue
		}
		if r.First < end && d.allows(r, l) {
			return r.Range
		}
		left -= int32(r.Len())
	}
	if d == ModeSuspect {
		return Range{}
	}
	return Range{q.next, max(q.next, min(end, q.next+kafka.Offset(q.room(l))))}
}

// HasEligible reports whether a fetch in any mode could acquire a record below the offset `end`.
func (q *State) HasEligible(l Limits, end kafka.Offset) bool {
	return q.NextEligible(ModeLastAttempt, l, end).Len() > 0 || q.NextEligible(ModeSuspect, l, end).Len() > 0
}

// room returns how many more records may be delivered for the first time without exceeding the in-flight limit.
func (q *State) room(l Limits) int { return max(0, min(l.InFlight, InFlightMax)-q.unfinished()) }

// Acquire moves records from a log read to the offered state for the holder h, as far as the limits allow. The read
// must begin within the range from NextEligible. The caller must then call StartLocks or Withdraw.
func (q *State) Acquire(h Holder, a FetchLimit, l Limits, found ReadResult) Acquisition {
	x := acquirer{q: q, holder: h, limit: a, limits: l}
	at := found.First
	for _, r := range found.Records {
		q.skipCountingLost(Range{at, r.First}, found.Lost)
		if !x.acquireRetries(r) || !x.acquireNew(r) {
			return x.Acquisition
		}
		at = r.End
	}
	q.skipCountingLost(Range{at, found.End}, found.Lost)
	return x.Acquisition
}

// skipCountingLost finishes the offsets in `hole`, which hold no records, and counts those that are in `lost` as
// expired.
func (q *State) skipCountingLost(hole Range, lost []Range) {
	for _, r := range lost {
		if r.Overlaps(hole) {
			r = Range{max(r.First, hole.First), min(r.End, hole.End)}
			q.skip(Range{hole.First, r.First})
			q.counters.Expired += q.skip(r)
			hole.First = r.End
		}
	}
	q.skip(hole)
}

// skip finishes the available and the never delivered offsets in `hole`, which holds no records. It returns how
// many offsets it finished.
func (q *State) skip(hole Range) (finished int64) {
	q.edit(hole, func(r *run) bool {
		if r.state == available {
			finished += int64(r.Len())
		}
		return r.state != available
	})
	if hole.First <= q.next && q.next < hole.End {
		finished += int64(hole.End - q.next)
		q.next = hole.End
	}
	q.changed = q.changed || finished > 0
	return finished
}

// acquirer holds the arguments and the result of one call of Acquire.
type acquirer struct {
	Acquisition
	q      *State
	holder Holder
	limit  FetchLimit
	limits Limits
}

func (x *acquirer) isFull() bool {
	return x.Enough || x.Records >= min(x.limit.Records, x.limit.Max)
}

// acquireRetries acquires the available records of a batch that were delivered before. It reports whether Acquire
// should continue.
func (x *acquirer) acquireRetries(batch Range) bool {
	for at := batch.First; !x.isFull(); {
		rest := x.q.runsFrom(at)
		if len(rest) == 0 || rest[0].First >= batch.End {
			return true
		}
		r := rest[0]
		part := Range{max(r.First, batch.First), min(r.End, batch.End)}
		if n := x.allowedCount(&r); n > 0 {
			x.offer(Range{part.First, min(part.End, part.First+kafka.Offset(n))}, r.count+1)
		}
		if at = part.End; at == batch.End {
			return true
		}
	}
	return false
}

// lastGroupMax limits how many records are delivered together in the attempt that precedes their delivery one by
// one. Each record that fails in that attempt then costs a round trip of its own.
const lastGroupMax = 16

// allowedCount returns how many records of the run r the fetch may acquire. A record that crashes its consumer
// makes all records delivered with it fail too, so repeated failures shrink the deliveries. With a delivery limit
// of 5, a run of 100 records is delivered whole twice, then 16 at a time, and then one by one. Explicitly released
// records reach each stage one attempt later.
func (x *acquirer) allowedCount(r *run) int {
	half, failed := (x.limits.Deliveries+1)/2, r.count
	if r.isSuspect {
		failed++
	}
	switch left := x.limit.Max - x.Records; {
	case !x.limit.Mode.allows(r, x.limits):
		return 0
	case x.limits.isLast(failed):
		if x.Records > 0 {
			return 0
		}
		x.Enough = true
		return 1
	case int(failed) >= half:
		if x.Enough = true; x.limits.isLast(failed + 1) {
			left = min(left, lastGroupMax)
		}
		return min(left, max(1, min(r.Len(), x.limit.Records)>>(int(failed)-half+1)))
	default:
		return left
	}
}

func (x *acquirer) offer(part Range, count int16) {
	x.q.edit(part, func(r *run) bool {
		r.runStatus = runStatus{state: offered, holder: x.holder, count: count, isSuspect: r.isSuspect}
		return true
	})
	x.Deliveries = Append(x.Deliveries, Delivery{part, count})
	x.Records += part.Len()
}

// acquireNew acquires the records of a batch that were never delivered. It reports whether the whole batch has been
// handled.
func (x *acquirer) acquireNew(batch Range) bool {
	q := x.q
	rest := Range{q.next, batch.End}
	if rest.Len() <= 0 {
		return true
	}
	room := q.room(x.limits)
	if x.limit.Mode == ModeSuspect {
		return false
	}
	// A fetch that already has records does not split a batch, because delivering the remainder would send the
	// whole batch again.
	if x.isFull() || q.next < batch.First || room == 0 || room < rest.Len() && x.Records > 0 {
		return false
	}
	part := Range{rest.First, rest.First + kafka.Offset(min(rest.Len(), room, x.limit.Max-x.Records))}
	q.add(run{Range: part})
	q.next = part.End
	x.offer(part, 1)
	return part == rest
}
