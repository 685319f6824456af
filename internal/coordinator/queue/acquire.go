package queue

import "holdfast/internal/protocol/kafka"

// Appetite is what a fetch would still take.
type Appetite struct {
	Records int // it has enough with so many, but takes the rest of a batch
	Most    int // it takes no more than this
	Diet    Diet
}

// Diet is which records a fetch may get.
type Diet uint8

// The diets.
const (
	Plain Diet = iota
	// OrLast may get a record for the last time, too. It then gets nothing else.
	OrLast
	// Solo gets one suspect, in one of its last two attempts. Its worker has to hold nothing else, on any broker. With only one
	// such attempt, a worker that is stopped at a bad moment would take a good record to the dead letters.
	Solo
)

// dietFor is the least diet that gets an available record.
func (l Limits) dietFor(r *run) Diet {
	switch {
	case r.isSuspect && l.isLast(r.count+1):
		return Solo
	case l.isLast(r.count):
		return OrLast
	}
	return Plain
}

func (d Diet) takes(r *run, l Limits) bool {
	needed := l.dietFor(r)
	return r.state == available && (needed == d || needed == Plain && d == OrLast)
}

// Found is what a read has found.
type Found struct {
	Range           // that was read
	Records []Range // in order, each within a batch; the other offsets hold nothing that may be delivered
	Lost    []Range // in order: those of the others whose records an operator has given up
}

// Delivery is records that go to a worker.
type Delivery struct {
	Range
	Count int16
}

// Taken is what a fetch has got.
type Taken struct {
	Deliveries []Delivery
	Records    int
	// Enough: they have failed so often that the fetch should take nothing beside them.
	Enough bool
}

// Append adds a delivery behind others, or makes the last one longer.
func Append(list []Delivery, d Delivery) []Delivery {
	if n := len(list); n > 0 && list[n-1].End == d.First && list[n-1].Count == d.Count {
		list[n-1].End = d.End
		return list
	}
	return append(list, d)
}

func (l Limits) isLast(failed int16) bool { return int(failed)+1 >= l.Deliveries }

// Wanted is the first records that a fetch could get from a log that may be read up to end. It is empty if there are none.
func (q *Queue) Wanted(d Diet, l Limits, end kafka.Offset) Range {
	left := q.in[available]
	if d == Solo && q.suspects == 0 {
		return Range{}
	}
	for i := 0; left > 0; i++ {
		r := &q.runs[i]
		if r.state != available {
			continue
		}
		if r.First < end && d.takes(r, l) {
			return r.Range
		}
		left -= int32(r.Len())
	}
	if d == Solo {
		return Range{}
	}
	return Range{q.next, max(q.next, min(end, q.next+kafka.Offset(q.room(l))))}
}

// Offers reports whether a fetch of any diet could get a record.
func (q *Queue) Offers(l Limits, end kafka.Offset) bool {
	return q.Wanted(OrLast, l, end).Len() > 0 || q.Wanted(Solo, l, end).Len() > 0
}

// room is how many more records may be delivered for the first time.
func (q *Queue) room(l Limits) int { return max(0, min(l.InFlight, InFlightMax)-q.unfinished()) }

// Acquire offers a holder what it may have of a read that began within Wanted. Hand or Withdraw follows.
func (q *Queue) Acquire(h Holder, a Appetite, l Limits, found Found) Taken {
	x := acquiring{q: q, holder: h, appetite: a, limits: l}
	at := found.First
	for _, r := range found.Records {
		q.passLost(Range{at, r.First}, found.Lost)
		if !x.again(r) || !x.first(r) {
			return x.Taken
		}
		at = r.End
	}
	q.passLost(Range{at, found.End}, found.Lost)
	return x.Taken
}

// passLost is pass, and counts what is lost in the hole as expired.
func (q *Queue) passLost(hole Range, lost []Range) {
	for _, r := range lost {
		if r.Overlaps(hole) {
			r = Range{max(r.First, hole.First), min(r.End, hole.End)}
			q.pass(Range{hole.First, r.First})
			q.counters.Expired += q.pass(r)
			hole.First = r.End
		}
	}
	q.pass(hole)
}

// pass finishes offsets that hold no record, and returns how many.
func (q *Queue) pass(hole Range) (finished int64) {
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

// acquiring is one call of Acquire.
type acquiring struct {
	Taken
	q        *Queue
	holder   Holder
	appetite Appetite
	limits   Limits
}

func (x *acquiring) isFull() bool {
	return x.Enough || x.Records >= min(x.appetite.Records, x.appetite.Most)
}

// again takes the records of a batch that were delivered before. It reports whether the fetch wants more.
func (x *acquiring) again(batch Range) bool {
	for at := batch.First; !x.isFull(); {
		rest := x.q.from(at)
		if len(rest) == 0 || rest[0].First >= batch.End {
			return true
		}
		r := rest[0]
		part := Range{max(r.First, batch.First), min(r.End, batch.End)}
		if n := x.share(&r); n > 0 {
			x.offer(Range{part.First, min(part.End, part.First+kafka.Offset(n))}, r.count+1)
		}
		if at = part.End; at == batch.End {
			return true
		}
	}
	return false
}

// lastLot bounds the last attempt that a record makes beside others: each one that fails in it costs a round trip of its own.
const lastLot = 16

// share is how many records of a run the fetch may get. A record that crashes its worker fails with all that came along, so with
// a limit of 5 a run of 100 is delivered whole twice, then 16 at a time, and then one by one. Released ones get there a step later.
func (x *acquiring) share(r *run) int {
	half, failed := (x.limits.Deliveries+1)/2, r.count
	if r.isSuspect {
		failed++
	}
	switch left := x.appetite.Most - x.Records; {
	case !x.appetite.Diet.takes(r, x.limits):
		return 0
	case x.limits.isLast(failed):
		if x.Records > 0 {
			return 0
		}
		x.Enough = true
		return 1
	case int(failed) >= half:
		if x.Enough = true; x.limits.isLast(failed + 1) {
			left = min(left, lastLot)
		}
		return min(left, max(1, min(r.Len(), x.appetite.Records)>>(int(failed)-half+1)))
	default:
		return left
	}
}

func (x *acquiring) offer(part Range, count int16) {
	x.q.edit(part, func(r *run) bool {
		r.fate = fate{state: offered, holder: x.holder, count: count, isSuspect: r.isSuspect}
		return true
	})
	x.Deliveries = Append(x.Deliveries, Delivery{part, count})
	x.Records += part.Len()
}

// first takes the records of a batch that were never delivered. It reports whether the batch is done with.
func (x *acquiring) first(batch Range) bool {
	q := x.q
	rest := Range{q.next, batch.End}
	if rest.Len() <= 0 {
		return true
	}
	room := q.room(x.limits)
	if x.appetite.Diet == Solo {
		return false
	}
	if x.isFull() || q.next < batch.First || room == 0 || room < rest.Len() && x.Records > 0 { // a part costs the whole batch again
		return false
	}
	part := Range{rest.First, rest.First + kafka.Offset(min(rest.Len(), room, x.appetite.Most-x.Records))}
	q.add(run{Range: part})
	q.next = part.End
	x.offer(part, 1)
	return part == rest
}
