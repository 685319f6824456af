package compaction

import (
	"slices"

	"holdfast/internal/protocol/kafka"
)

// Ledger is the durable compaction state of one log. The zero value describes a log that was never compacted and
// has copied no compacted records. A Ledger can be copied freely, because its slice is never changed in place.
type Ledger struct {
	// Cleaned is the offset below which no two committed records have the same key.
	Cleaned kafka.Offset
	// SupersedeEnd is the offset below which records may have caused older values to be removed, on this replica or
	// on the replica that it copied from. A log that is truncated below this offset would lack both the old and the
	// new values.
	SupersedeEnd kafka.Offset
	// Reaped is the offset after the highest tombstone or transaction marker that was removed, on this replica or
	// on the replica that it copied from. The value is made durable before the removal.
	Reaped kafka.Offset
	// Waiting lists, in offset order, the tombstones below Cleaned that are still in the log, and when their
	// delete.retention.ms started.
	Waiting []TombstoneRange
	Last    Summary
}

// TombstoneRange is a range of offsets in which a compaction round left tombstones or transaction markers. Since is
// the time at which that round ended. The deleted values have been unreadable since then, so delete.retention.ms
// counts from that time.
type TombstoneRange struct {
	From, End kafka.Offset
	Since     kafka.Timestamp
}

// TombstoneRangesMax is the maximum length of Ledger.Waiting.
const TombstoneRangesMax = 16

// Summary describes the last compaction round that completed, with the counts from its Verifier.
type Summary struct {
	At            kafka.Timestamp // when the round ended, or 0 if no round has completed
	Millis        int64           // the duration of the round
	From, To      kafka.Offset
	Before, After int64 // the size of [From, To) in bytes, before and after the round
	Tally
	// Current is true if the segments of [From, To) have not been replaced or truncated since the round.
	Current bool
}

// IsZero reports whether the ledger records no compaction at all.
func (l Ledger) IsZero() bool {
	return l.Cleaned == 0 && l.SupersedeEnd == 0 && l.Reaped == 0 && l.Last.At == 0
}

// Equal reports whether two ledgers have the same content.
func (l Ledger) Equal(o Ledger) bool {
	return l.Cleaned == o.Cleaned && l.SupersedeEnd == o.SupersedeEnd && l.Reaped == o.Reaped && l.Last == o.Last &&
		slices.Equal(l.Waiting, o.Waiting)
}

// Progress says which records are certainly gone from a log. It has no value that a record below the offset Cleaned
// supersedes, and no tombstone below the offset Reaped.
type Progress struct{ Cleaned, Reaped kafka.Offset }

// Progress returns what is gone from the log, whose start offset is `start`. SupersedeEnd and Reaped do not say that: they
// are stored before a round swaps its segments, and a replica may only have inherited them.
func (l Ledger) Progress(start kafka.Offset) Progress {
	cleaned := max(l.Cleaned, min(start, l.SupersedeEnd))
	reaped := min(l.Reaped, cleaned)
	if waiting := clipRanges(l.Waiting, start, reaped); len(waiting) > 0 {
		reaped = waiting[0].From
	}
	return Progress{Cleaned: cleaned, Reaped: reaped}
}

// WorstCaseLedger returns the state to assume for a log whose ledger file is unreadable: any record below the log
// end offset `end` may have been removed.
func WorstCaseLedger(end kafka.Offset) Ledger { return Ledger{SupersedeEnd: end, Reaped: end} }

// Inherit returns the ledger with SupersedeEnd raised to at least `used` and Reaped raised to at least `reaped`. A
// log needs this when it receives records from a replica that was compacted that far.
func (l Ledger) Inherit(used, reaped kafka.Offset) Ledger {
	l.SupersedeEnd, l.Reaped = max(l.SupersedeEnd, used), max(l.Reaped, reaped)
	return l
}

// BeforeLoss returns the ledger to store before committed records up to `end` are declared lost and replaced by a
// gap. The lost records may include a tombstone or marker, and other replicas may still have the records that
// compaction removed here because of it. The lost offsets therefore count as reaped, unless the log was never
// compacted.
func (l Ledger) BeforeLoss(end kafka.Offset) Ledger {
	if l.SupersedeEnd == 0 {
		return l
	}
	return l.Inherit(end, end)
}

// Dirtied returns the ledger to store before the records at and after the offset `from` are truncated or replaced.
// Those offsets count as not yet compacted.
func (l Ledger) Dirtied(from kafka.Offset) Ledger {
	l.Cleaned = min(l.Cleaned, from)
	l.Last.Current = l.Last.Current && l.Last.To <= from
	l.Waiting = clipRanges(l.Waiting, 0, l.Cleaned)
	return l
}

// EndingAt returns the ledger of a log that ends at the offset `end` and continues with records that no replica has
// compacted.
func (l Ledger) EndingAt(end kafka.Offset) Ledger {
	l.SupersedeEnd, l.Reaped = min(l.SupersedeEnd, end), min(l.Reaped, end)
	return l.Dirtied(end)
}

// AfterLostTail returns the ledger of a log that continues at `end` after losing later records that had superseded
// older values. Such a log may lack keys that an older replica still has, even a replica that also ends at `end`.
// Reaped is therefore set past the next record, which makes every older replica copy the partition from scratch.
func (l Ledger) AfterLostTail(end kafka.Offset) Ledger {
	l.SupersedeEnd, l.Reaped = end+1, end+1
	return l.Dirtied(end)
}

// AfterRound returns the ledger after a completed compaction round. The round compacted up to the offset `cleaned`,
// removed the tombstones below `reaped`, and saw the tombstones in `fresh` for the first time.
func (l Ledger) AfterRound(s Summary, cleaned, reaped kafka.Offset, fresh TombstoneRange) Ledger {
	fresh.Since = s.At
	l.Cleaned, l.Last = max(l.Cleaned, cleaned), s
	l.Waiting = clipRanges(append(slices.Clone(l.Waiting), fresh), reaped, l.Cleaned)
	if len(l.Waiting) > TombstoneRangesMax { // Merge the two ranges that are closest in time. The merged range gets the later time.
		w, at := l.Waiting, 1
		for i := 2; i < len(w); i++ {
			if w[i].Since-w[i-1].Since < w[at].Since-w[at-1].Since {
				at = i
			}
		}
		w[at].From, w[at].Since = w[at-1].From, max(w[at].Since, w[at-1].Since)
		l.Waiting = slices.Delete(w, at-1, at)
	}
	return l
}

// clipRanges returns the parts of the tombstone ranges that lie within [from, end).
func clipRanges(all []TombstoneRange, from, end kafka.Offset) (left []TombstoneRange) {
	for _, w := range all {
		if w.From, w.End = max(w.From, from), min(w.End, end); w.From < w.End {
			left = append(left, w)
		}
	}
	return left
}
