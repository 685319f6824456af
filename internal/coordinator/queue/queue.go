package queue

import (
	"slices"
	"sort"

	"holdfast/internal/protocol/kafka"
)

// Range is the offsets [First, End).
type Range struct{ First, End kafka.Offset }

// Len is how many offsets that is.
func (r Range) Len() int { return int(r.End - r.First) }

// Overlaps reports whether two ranges have an offset in common.
func (r Range) Overlaps(other Range) bool { return r.First < other.End && other.First < r.End }

// Holder names a session. None is 0.
type Holder uint64

// Limits are the group's settings. They may change from call to call.
type Limits struct {
	Deliveries int // at least 2
	InFlight   int // unfinished records, at most InFlightMax
	Lock       kafka.Timestamp
	Backoff    Backoff
}

// InFlightMax keeps the stored form below 180 KB, which any batch of __consumer_offsets takes.
const InFlightMax = 10_000

type state uint8

const (
	available state = iota
	offered         // it is in a reply that has not left
	acquired
	renewed // acquired, and its worker has asked for more time
	archiving
	paused // it has failed, and waits for its next attempt
	states
)

// Cause is why a record is archiving.
type Cause uint8

// The causes.
const (
	Rejected Cause = iota + 1
	Exhausted
)

// run is unfinished records that follow each other, and fare alike.
type run struct {
	Range
	fate
}

type fate struct {
	until  kafka.Timestamp // of the lock or the pause
	holder Holder
	count  int16 // deliveries, with the one that is under way
	state  state
	cause  Cause
	// isSuspect: its last failure came without a word, so it may crash or hang its worker.
	isSuspect bool
}

func (f *fate) isLocked() bool { return f.state == acquired || f.state == renewed }

// Counters run from the beginning of a queue.
type Counters struct {
	Accepted, DeadLetters, GivenUp, Expired int64 // what has become of the finished records
	// ExpiredLocks counts records, and Redeliveries the deliveries after a failed one.
	ExpiredLocks, Redeliveries int64
}

// Queue is one share-partition.
type Queue struct {
	runs     []run        // in order
	next     kafka.Offset // the first offset that was never looked at
	counters Counters
	changed  bool // since the lease has last asked, in a way that is to be stored

	// These follow from the runs. They spare a fetch the look at thousands of paused ones.
	in       [states]int32   // offsets in each state
	suspects int32           // those that are available
	due      kafka.Timestamp // no lock or pause ends earlier; 0: there is none
}

// tally counts a run in with 1, and out with -1.
func (q *Queue) tally(r *run, sign int32) {
	n := sign * int32(r.Len())
	q.in[r.state] += n
	if r.state == available && r.isSuspect {
		q.suspects += n
	}
	if sign > 0 && r.until != 0 && (q.due == 0 || r.until < q.due) {
		q.due = r.until
	}
}

func (q *Queue) add(r run) {
	q.runs = append(q.runs, r)
	q.tally(&r, 1)
}

func (q *Queue) held() int { return int(q.in[offered] + q.in[acquired] + q.in[renewed]) }

func (q *Queue) unfinished() int { return q.held() + int(q.in[available]+q.in[archiving]+q.in[paused]) }

// Start is the lowest unfinished offset.
func (q *Queue) Start() kafka.Offset {
	if len(q.runs) > 0 {
		return q.runs[0].First
	}
	return q.next
}

// Next is the first offset that was never looked at.
func (q *Queue) Next() kafka.Offset { return q.next }

// Figures are what operators see of a queue.
type Figures struct {
	Counters
	Waiting, InFlight, Archiving int64
	Paused                       int64 // of those that wait
}

// Figures counts the unfinished offsets of a log that ends there. From Next on, it takes each for a job.
func (q *Queue) Figures(end kafka.Offset) Figures {
	return Figures{Counters: q.counters, Waiting: int64(max(0, end-q.next)) + int64(q.in[available]+q.in[paused]),
		InFlight: int64(q.held()), Archiving: int64(q.in[archiving]), Paused: int64(q.in[paused])}
}

// Trim counts what the log has lost at its start as expired, and returns how much that is. A worker keeps what it holds.
// hollow is how many offsets from Next to the log start are known to have had no job.
func (q *Queue) Trim(logStart kafka.Offset, hollow int64) int64 {
	if q.Start() >= logStart {
		return 0
	}
	gone := max(0, int64(logStart-q.next)-hollow)
	q.changed = q.changed || logStart > q.next
	q.next = max(q.next, logStart)
	q.edit(Range{0, logStart}, func(r *run) bool {
		if r.holder != 0 {
			return true
		}
		gone += int64(r.Len())
		return false
	})
	q.counters.Expired += gone
	q.changed = q.changed || gone > 0
	return gone
}

// Doomed is records that are archiving.
type Doomed struct {
	Range
	Count int16
	Cause Cause
}

// Doomed lists them all, in order.
func (q *Queue) Doomed() (list []Doomed) {
	if q.in[archiving] == 0 {
		return nil
	}
	for i := range q.runs {
		if r := &q.runs[i]; r.state == archiving {
			list = append(list, Doomed{r.Range, r.count, r.cause})
		}
	}
	return list
}

// Spares reports whether records are archiving by a delivery limit that has been raised since.
func (l Limits) Spares(x Doomed) bool { return x.Cause == Exhausted && int(x.Count) < l.Deliveries }

// Reprieve takes those back.
func (q *Queue) Reprieve(l Limits, now kafka.Timestamp) {
	for _, x := range q.Doomed() {
		if !l.Spares(x) {
			continue
		}
		q.edit(x.Range, func(r *run) bool {
			r.retry(l, now)
			return true
		})
		q.changed = true
	}
}

// Ending is how a record that is archiving gets finished.
type Ending uint8

// The endings.
const (
	Lettered  Ending = iota // its dead letter is committed
	GivenUp                 // the group has no dead letter topic
	Compacted               // the log no longer has it
	Lost                    // an operator has given it up in the log
)

// Bury finishes what is archiving in a range.
func (q *Queue) Bury(within Range, how Ending) {
	q.edit(within, func(r *run) bool {
		if r.state != archiving {
			return true
		}
		switch how {
		case Lettered:
			q.counters.DeadLetters += int64(r.Len())
		case GivenUp:
			q.counters.GivenUp += int64(r.Len())
		case Lost:
			q.counters.Expired += int64(r.Len())
		}
		q.changed = true
		return false
	})
}

// from is the runs that end after an offset.
func (q *Queue) from(offset kafka.Offset) []run {
	return q.runs[sort.Search(len(q.runs), func(i int) bool { return q.runs[i].End > offset }):]
}

// split makes a run begin at an offset, if one has it, and returns the place of the first run at or after it.
func (q *Queue) split(at kafka.Offset) int {
	i := len(q.runs) - len(q.from(at))
	if i == len(q.runs) || q.runs[i].First >= at {
		return i
	}
	q.runs = slices.Insert(q.runs, i, q.runs[i])
	q.runs[i].End, q.runs[i+1].First = at, at
	return i + 1
}

// edit lets change see the runs within a range. Those for which it returns false are finished.
func (q *Queue) edit(within Range, change func(*run) (stays bool)) {
	if within.First >= within.End {
		return
	}
	first := q.split(within.First)
	end := q.split(within.End)
	kept := first
	for i := first; i < min(end+1, len(q.runs)); i++ { // the run behind the range may join the last one
		r := &q.runs[i]
		switch {
		case i < end && !q.change(r, change):
		case kept > 0 && q.runs[kept-1].End == r.First && q.runs[kept-1].fate == r.fate:
			q.runs[kept-1].End = r.End
		default:
			q.runs[kept] = *r
			kept++
		}
	}
	q.runs = slices.Delete(q.runs, kept, min(end+1, len(q.runs)))
	if len(q.runs) == 0 { // an idle queue takes no room
		q.runs = nil
	}
}

func (q *Queue) change(r *run, change func(*run) bool) (stays bool) {
	q.tally(r, -1)
	if stays = change(r); stays {
		q.tally(r, 1)
	}
	return stays
}

// all is the range of every run.
func (q *Queue) all() Range { return Range{q.Start(), q.next} }
