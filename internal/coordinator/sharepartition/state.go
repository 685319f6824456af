package sharepartition

import (
	"slices"
	"sort"

	"holdfast/internal/protocol/kafka"
)

// Range is the half-open range of offsets [First, End).
type Range struct{ First, End kafka.Offset }

// Len returns the number of offsets in the range.
func (r Range) Len() int { return int(r.End - r.First) }

// Overlaps reports whether two ranges have an offset in common.
func (r Range) Overlaps(other Range) bool { return r.First < other.End && other.First < r.End }

// Holder identifies the share session that holds a record. 0 means no session.
type Holder uint64

// Limits are the share group's settings that apply to a share-partition. They may change from one call to the next.
type Limits struct {
	Deliveries int // Deliveries is the delivery count limit, which is at least 2.
	InFlight   int // InFlight limits the number of unfinished records, and is at most InFlightMax.
	Lock       kafka.Timestamp
	Backoff    Backoff
}

// InFlightMax is the highest allowed number of unfinished records in a share-partition. It keeps the encoded state
// below 180 KB, which fits into any batch of __consumer_offsets.
const InFlightMax = 10_000

type recordState uint8

const (
	available recordState = iota
	offered               // offered means that the record is in a response that has not been sent yet.
	acquired
	renewed // renewed means that the record is acquired, and its consumer has renewed the lock.
	archiving
	paused // paused means that a delivery has failed, and the record waits for its retry backoff.
	stateCount
)

// Cause is the reason why a record is in the Archiving state.
type Cause uint8

// A record enters the Archiving state because a consumer rejected it, or because it has exhausted its delivery
// attempts.
const (
	Rejected Cause = iota + 1
	Exhausted
)

// run is a range of consecutive unfinished records that have the same state, holder and delivery count.
type run struct {
	Range
	runStatus
}

type runStatus struct {
	until  kafka.Timestamp // until is when the acquisition lock or the retry backoff ends.
	holder Holder
	count  int16 // count is the delivery count, including a delivery in progress.
	state  recordState
	cause  Cause
	// isSuspect is true if the last delivery ended without an acknowledgement, so the record may crash or hang its
	// consumer.
	isSuspect bool
}

func (f *runStatus) isLocked() bool { return f.state == acquired || f.state == renewed }

// Counters are the totals of a share-partition since it was created.
type Counters struct {
	Accepted, DeadLetters, Dropped, Expired int64 // These four fields count the finished records by outcome.
	// ExpiredLocks counts the records whose locks expired. Redeliveries counts the deliveries that followed a
	// failed one.
	ExpiredLocks, Redeliveries int64
}

// State is the in-memory state of one share-partition: its unfinished records and its counters.
type State struct {
	runs     []run        // runs holds the unfinished records in offset order.
	next     kafka.Offset // next is the first offset that was never delivered or skipped.
	counters Counters
	changed  bool // changed is true if there is a change to store that the Lease has not yet given a revision.

	// The following fields are derived from runs, so that a fetch need not scan thousands of runs that wait for a
	// retry.
	countByState [stateCount]int32 // countByState is the number of offsets in each record state.
	suspects     int32             // suspects is the number of available records that are suspected of crashing consumers.
	due          kafka.Timestamp   // due is a time before which no lock or retry backoff ends, or 0 if none is running.
}

// tally adds the run r to the derived counts if sign is 1, and subtracts it if sign is -1.
func (q *State) tally(r *run, sign int32) {
	n := sign * int32(r.Len())
	q.countByState[r.state] += n
	if r.state == available && r.isSuspect {
		q.suspects += n
	}
	if sign > 0 && r.until != 0 && (q.due == 0 || r.until < q.due) {
		q.due = r.until
	}
}

func (q *State) add(r run) {
	q.runs = append(q.runs, r)
	q.tally(&r, 1)
}

func (q *State) held() int {
	return int(q.countByState[offered] + q.countByState[acquired] + q.countByState[renewed])
}

func (q *State) unfinished() int {
	return q.held() + int(q.countByState[available]+q.countByState[archiving]+q.countByState[paused])
}

// Start returns the share-partition start offset, which is the lowest unfinished offset.
func (q *State) Start() kafka.Offset {
	if len(q.runs) > 0 {
		return q.runs[0].First
	}
	return q.next
}

// Next returns the first offset that was never delivered or skipped.
func (q *State) Next() kafka.Offset { return q.next }

// Stats are the record counts of a share-partition that are shown to operators.
type Stats struct {
	Counters
	Waiting, InFlight, Archiving int64
	Paused                       int64 // Paused is how many of the Waiting records are in a retry backoff.
}

// Stats returns the record counts for a log that ends at the offset `end`. Every offset from Next on is counted as
// a waiting record, even if it holds a transaction marker.
func (q *State) Stats(end kafka.Offset) Stats {
	return Stats{Counters: q.counters, Waiting: int64(max(0, end-q.next)) + int64(q.countByState[available]+q.countByState[paused]),
		InFlight: int64(q.held()), Archiving: int64(q.countByState[archiving]), Paused: int64(q.countByState[paused])}
}

// Trim finishes the unfinished records below the log start offset, counts them as expired, and returns their
// number. Records that a consumer holds are kept. nonRecords is how many offsets between Next and logStart are
// known to have held no deliverable record.
func (q *State) Trim(logStart kafka.Offset, nonRecords int64) int64 {
	if q.Start() >= logStart {
		return 0
	}
	gone := max(0, int64(logStart-q.next)-nonRecords)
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

// ArchivingRange is a range of records in the Archiving state, which wait to be written to the dead letter topic or
// dropped.
type ArchivingRange struct {
	Range
	Count int16
	Cause Cause
}

// Archiving returns all records in the Archiving state, in offset order.
func (q *State) Archiving() (list []ArchivingRange) {
	if q.countByState[archiving] == 0 {
		return nil
	}
	for i := range q.runs {
		if r := &q.runs[i]; r.state == archiving {
			list = append(list, ArchivingRange{r.Range, r.count, r.cause})
		}
	}
	return list
}

// AllowsRetry reports whether the records in x exhausted a delivery limit that has since been raised, so that they
// may be delivered again.
func (l Limits) AllowsRetry(x ArchivingRange) bool {
	return x.Cause == Exhausted && int(x.Count) < l.Deliveries
}

// RetryArchiving takes records out of the Archiving state and schedules another attempt if their delivery limit has
// been raised.
func (q *State) RetryArchiving(l Limits, now kafka.Timestamp) {
	for _, x := range q.Archiving() {
		if !l.AllowsRetry(x) {
			continue
		}
		q.edit(x.Range, func(r *run) bool {
			r.retry(l, now)
			return true
		})
		q.changed = true
	}
}

// ArchiveOutcome says how a record in the Archiving state is finished.
type ArchiveOutcome uint8

// The outcomes of records in the Archiving state.
const (
	DeadLettered ArchiveOutcome = iota // DeadLettered means that the record's dead letter is committed.
	Dropped                            // Dropped means that the record is discarded because the group has no dead letter topic.
	Compacted                          // Compacted means that compaction has removed the record from the log.
	Lost                               // Lost means that an operator has recorded the record as lost from the log.
)

// FinishArchiving finishes the records in the range that are in the Archiving state, and counts them according to
// the outcome `how`.
func (q *State) FinishArchiving(within Range, how ArchiveOutcome) {
	q.edit(within, func(r *run) bool {
		if r.state != archiving {
			return true
		}
		switch how {
		case DeadLettered:
			q.counters.DeadLetters += int64(r.Len())
		case Dropped:
			q.counters.Dropped += int64(r.Len())
		case Lost:
			q.counters.Expired += int64(r.Len())
		}
		q.changed = true
		return false
	})
}

// runsFrom returns the runs that contain `offset` or lie after it.
func (q *State) runsFrom(offset kafka.Offset) []run {
	return q.runs[sort.Search(len(q.runs), func(i int) bool { return q.runs[i].End > offset }):]
}

// split splits the run that contains the offset `at`, if any, so that a run begins there. It returns the index of
// the first run at or after `at`.
func (q *State) split(at kafka.Offset) int {
	i := len(q.runs) - len(q.runsFrom(at))
	if i == len(q.runs) || q.runs[i].First >= at {
		return i
	}
	q.runs = slices.Insert(q.runs, i, q.runs[i])
	q.runs[i].End, q.runs[i+1].First = at, at
	return i + 1
}

// edit calls `change` for each run in the range, after splitting the runs at the range's boundaries. Runs for which
// `change` returns false are finished and removed. Adjacent runs with equal status are merged.
func (q *State) edit(within Range, change func(*run) (stays bool)) {
	if within.First >= within.End {
		return
	}
	first := q.split(within.First)
	end := q.split(within.End)
	kept := first
	// Include the first run after the range, because it may merge with the last changed run.
	for i := first; i < min(end+1, len(q.runs)); i++ {
		r := &q.runs[i]
		switch {
		case i < end && !q.change(r, change):
		case kept > 0 && q.runs[kept-1].End == r.First && q.runs[kept-1].runStatus == r.runStatus:
			q.runs[kept-1].End = r.End
		default:
			q.runs[kept] = *r
			kept++
		}
	}
	q.runs = slices.Delete(q.runs, kept, min(end+1, len(q.runs)))
	if len(q.runs) == 0 { // Free the slice, so that an idle share-partition uses no memory for runs.
		q.runs = nil
	}
}

func (q *State) change(r *run, change func(*run) bool) (stays bool) {
	q.tally(r, -1)
	if stays = change(r); stays {
		q.tally(r, 1)
	}
	return stays
}

// all returns a range that covers every run.
func (q *State) all() Range { return Range{q.Start(), q.next} }
