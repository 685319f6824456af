package admin

import "time"

// Cleaner holds the log compaction counters since the broker started. See compactionsvc.Counts for the fields.
type Cleaner struct {
	Rounds, FailedRounds, FailedReceipts int64
	Bytes, Kept, Removed, Reaped         int64
	Took                                 time.Duration
	Moved, Plans                         int64
	Due, Late                            int
}

func (e emitter) cleaner(c *Cleaner) {
	e.counter("holdfast_cleaner_rounds_total", "Completed rounds of compaction.", float64(c.Rounds))
	e.counter("holdfast_cleaner_failed_rounds_total", "Rounds that ended with an error, and are tried again.", float64(c.FailedRounds))
	e.counter("holdfast_cleaner_failed_receipts_total",
		"Rounds that were abandoned because what they wrote did not match the log. Any is a fault in the broker or its disk.",
		float64(c.FailedReceipts))
	e.counter("holdfast_cleaner_read_bytes_total", "Bytes of the logs that rounds have compacted.", float64(c.Bytes))
	e.counter("holdfast_cleaner_io_bytes_total", "Bytes that compaction has read and written, including its checks.", float64(c.Moved))
	e.counter("holdfast_cleaner_kept_records_total", "Records that compaction has kept.", float64(c.Kept))
	e.counter("holdfast_cleaner_removed_records_total", "Records that compaction has removed.", float64(c.Removed))
	e.counter("holdfast_cleaner_removed_tombstones_total", "Expired tombstones that compaction has removed.", float64(c.Reaped))
	e.counter("holdfast_cleaner_seconds_total", "Time spent in completed rounds of compaction.", c.Took.Seconds())
	e.counter("holdfast_cleaner_looks_total", "Times that a replica was looked at to see whether a round is due.", float64(c.Plans))
	e.gauge("holdfast_cleaner_due_partitions", "Replicas that wait for a round, or are in one.", float64(c.Due))
	e.gauge("holdfast_cleaner_late_partitions", "Replicas whose last round failed, or that have waited for 15 minutes.", float64(c.Late))
}
