package compaction

import "holdfast/internal/protocol/kafka"

// A consumer may read a value from one replica and then continue at another replica. A tombstone's
// delete.retention.ms therefore starts only when the last replica has removed the deleted values. Each replica
// measures that time with its own ledger, which survives restarts and leader changes, and the leader takes the
// lowest resulting offset.

// ReapableEnd returns the offset below which the log is compacted and every tombstone has waited for
// deleteRetention milliseconds. The parameter `start` is the log start offset.
func (l Ledger) ReapableEnd(start kafka.Offset, now kafka.Timestamp, deleteRetention int64) kafka.Offset {
	for _, w := range clipRanges(l.Waiting, start, l.Cleaned) {
		if addMillis(w.Since, deleteRetention) > now {
			return w.From
		}
	}
	return max(l.Cleaned, start)
}

// CleanTarget returns the offset up to which the other replicas must compact before this replica can remove the
// tombstones that it has seen. Their own dirty ratio might never trigger such a round.
func (l Ledger) CleanTarget() kafka.Offset {
	wanted := min(l.Reaped, l.Cleaned)
	if n := len(l.Waiting); n > 0 {
		wanted = max(wanted, l.Waiting[n-1].End)
	}
	return wanted
}
