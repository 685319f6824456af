package session

import "time"

// highWatermarkDelay is how long a follower's fetch waits for records after it has found a new high watermark. The
// high watermark acknowledges a write, so the client's next write is about to arrive. If the fetch returned at once,
// that write would wait a round trip for the next fetch. No acknowledgement depends on the follower's knowledge of
// the high watermark.
const highWatermarkDelay = 5 * time.Millisecond

// Wait decides how long a fetch with too little data is delayed. It only computes times, and never blocks.
type Wait struct {
	follower           bool
	received, deadline time.Time
	// recordsOnlyUntil is when a new high watermark is sent without records. It is zero until one is found.
	recordsOnlyUntil time.Time
}

// NewWait returns the Wait for a fetch that may be delayed for at most `most`. The parameter `follower` is true for
// a replica fetch.
func NewWait(received time.Time, most time.Duration, follower bool) Wait {
	return Wait{follower: follower, received: received, deadline: received.Add(most)}
}

// RecordsOnly reports whether the fetch has found a new high watermark, so that another advance need not wake it.
func (w *Wait) RecordsOnly() bool { return !w.recordsOnlyUntil.IsZero() }

// Deadline returns the latest time at which the fetch is answered.
func (w *Wait) Deadline() time.Time { return w.deadline }

// Until returns when the fetch must be answered with what it has found.
func (w *Wait) Until() time.Time {
	if w.RecordsOnly() && w.recordsOnlyUntil.Before(w.deadline) {
		return w.recordsOnlyUntil
	}
	return w.deadline
}

// ScanResult summarizes one pass over the partitions of a fetch.
type ScanResult struct {
	Bytes      int  // The total size of the records found.
	Failed     bool // True if some partition has an error to report.
	HasMore    bool // True if there are committed records that the response will not include, however long it waits.
	urgent     bool // True if a follower must be told of a change at once.
	deferrable bool // True if a follower has a new high watermark to learn, which may wait for records.
}

// Found adds one partition's result to the scan result. It reports whether the client already knows everything in
// that result.
func (w *Wait) Found(l *ScanResult, p *Partition, a Answer) (known bool) {
	known, butHighWatermark := p.Knows(a)
	if w.follower && !known {
		l.deferrable, l.urgent = l.deferrable || butHighWatermark, l.urgent || !butHighWatermark
	}
	return known
}

// Enough reports whether the fetch should be answered after a scan: it has at least `least` bytes of records, or
// something to report that cannot wait.
func (w *Wait) Enough(l *ScanResult, least int, now time.Time) bool {
	if l.Bytes >= least || l.HasMore && l.Bytes > 0 || l.Failed || l.urgent || w.deadline.Equal(w.received) {
		return true
	}
	if l.deferrable && !w.RecordsOnly() {
		w.recordsOnlyUntil = now.Add(highWatermarkDelay)
	}
	return false
}
