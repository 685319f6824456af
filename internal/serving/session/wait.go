package session

import "time"

// highWatermarkDelay is how long a follower's fetch waits for records before it returns with only a new high
// watermark. An immediate response would often be in flight when the next write arrives, which would delay that
// write and cost two fetches per write instead of one. No acknowledgement depends on the follower's knowledge of
// the high watermark.
const highWatermarkDelay = 5 * time.Millisecond

// Wait decides how long a fetch with too little data is delayed. It only computes times, and never blocks.
type Wait struct {
	follower           bool
	received, deadline time.Time
	// Until this time, a new high watermark alone does not complete the fetch. Zero means that it does.
	recordsOnlyUntil time.Time
}

// NewWait returns the Wait for a fetch that may be delayed for at most `most`. The parameter `follower` is true for
// a replica fetch.
func NewWait(received time.Time, most time.Duration, follower bool) Wait {
	w := Wait{follower: follower, received: received, deadline: received.Add(most)}
	if follower {
		w.recordsOnlyUntil = received.Add(highWatermarkDelay)
	}
	return w
}

// RecordsOnly reports whether the fetch keeps waiting for records even if the high watermark has advanced.
func (w *Wait) RecordsOnly() bool { return !w.recordsOnlyUntil.IsZero() }

// Deadline returns the latest time at which the fetch is answered.
func (w *Wait) Deadline() time.Time { return w.deadline }

// Until returns when the fetch must be checked again, unless a partition changes earlier.
func (w *Wait) Until() time.Time {
	if w.RecordsOnly() && w.recordsOnlyUntil.Before(w.deadline) {
		return w.recordsOnlyUntil
	}
	return w.deadline
}

// Over is called when the time from Until is reached, and reports whether the fetch must be answered with the
// available data. If it returns false, the caller reads the partitions again, and from then on a new high watermark
// completes the fetch.
func (w *Wait) Over(now time.Time) bool {
	if !w.RecordsOnly() || now.Before(w.recordsOnlyUntil) || !now.Before(w.deadline) {
		return true
	}
	w.recordsOnlyUntil = time.Time{}
	return false
}

// ScanResult summarizes one pass over the partitions of a fetch.
type ScanResult struct {
	Bytes          int  // The total size of the records found.
	Failed         bool // True if some partition has an error to report.
	HasUncommitted bool // True if there are records above the high watermark.
	HasMore        bool // True if there are committed records that the response will not include, however long it waits.
	urgent         bool // True if a follower must be told of a change at once.
	deferrable     bool // True if a follower has a new high watermark to learn, which may wait for records.
}

// Found adds one partition's result to the scan result. It reports whether the client already knows everything in
// that result.
func (w *Wait) Found(l *ScanResult, p *Partition, a Answer) (known bool) {
	known, butHighWatermark := p.Knows(a)
	if w.follower && !known {
		later := butHighWatermark && w.RecordsOnly()
		l.deferrable, l.urgent = l.deferrable || later, l.urgent || !later
	}
	return known
}

// Enough reports whether the fetch should be answered after a scan: it has at least `least` bytes of records, or
// something to report that cannot wait.
func (w *Wait) Enough(l *ScanResult, least int) bool {
	if l.Bytes >= least || l.HasMore && l.Bytes > 0 || l.Failed || l.urgent || w.deadline.Equal(w.received) {
		return true
	}
	if !l.deferrable && !l.HasUncommitted { // The high watermark cannot advance before new records arrive, so no extra timer is needed.
		w.recordsOnlyUntil = time.Time{}
	}
	return false
}
