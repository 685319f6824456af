package compaction

import "holdfast/internal/protocol/kafka"

// A reader may get a value from one replica and go on at another one. So the time of a tombstone
// begins when the last replica has removed the values that it deletes. Each replica measures that by
// its own ledger, which outlives restarts and leaders, and the leader takes the least.

// Ripe is the offset below which a log that starts at start has been compacted, with every tombstone
// there since deleteRetention milliseconds.
func (l Ledger) Ripe(start kafka.Offset, now kafka.Timestamp, deleteRetention int64) kafka.Offset {
	for _, w := range waitsWithin(l.Waiting, start, l.Cleaned) {
		if later(w.Since, deleteRetention) > now {
			return w.From
		}
	}
	return max(l.Cleaned, start)
}

// Wanted is how far the other replicas have to compact, so that the tombstones that this one has met
// can go. Their own dirty ratio might never ask for it.
func (l Ledger) Wanted() kafka.Offset {
	wanted := min(l.Reaped, l.Cleaned)
	if n := len(l.Waiting); n > 0 {
		wanted = max(wanted, l.Waiting[n-1].End)
	}
	return wanted
}
