package drop

import (
	"strings"
	"time"

	"holdfast/internal/protocol/kafka"
)

// PendingRetry describes records that were rejected with a retriable error, and whose sequence numbers are not
// known to have been stored since.
type PendingRetry struct {
	Entry
	Stream
	// The rejected records lie within the sequence range [From, To].
	From  kafka.Sequence  `json:"from"`
	To    kafka.Sequence  `json:"to"`
	Stamp kafka.Timestamp `json:"stamp"` // The timestamp of the batch that starts at From, or NoTimestamp if unknown.
	// TimedOut is true if the client has had enough time to retry and has not done so. The records then count as
	// evidence of a drop.
	TimedOut bool `json:"given_up"`

	quiet time.Duration // How long the partition has accepted writes without receiving a retry.
	// The epoch in which this broker led the partition at the rejection. During that epoch, this broker sees every
	// retry.
	leaderEpoch kafka.LeaderEpoch
}

// retryKey identifies a PendingRetry. It includes the user and client id, so that a client cannot resolve or extend
// another user's entry by using the same producer id.
type retryKey struct {
	Writer
	Stream
}

func (d *PendingRetry) key() retryKey { return retryKey{d.Writer, d.Stream} }

// sequenceDiff returns s minus `of`, which is negative if s comes first. Sequence numbers have 31 bits and wrap
// around.
func sequenceDiff(s, of kafka.Sequence) int64 { return int64(int32(s-of) << 1 >> 1) }

func pendingRetryOf(x *Batch) *PendingRetry {
	return &PendingRetry{Entry: x.entry(NotRetried), Stream: x.Stream, From: x.Sequence, To: x.lastSequence(), Stamp: x.Stamp,
		leaderEpoch: x.LeaderEpoch}
}

// extend merges the sequence range of `more` into d, without counting any sequence number twice.
func (d *PendingRetry) extend(more *PendingRetry) {
	before, behind := max(0, sequenceDiff(d.From, more.From)), max(0, sequenceDiff(more.To, d.To))
	if before > 0 {
		d.From, d.Stamp = more.From, more.Stamp
	}
	if behind > 0 {
		d.To = more.To
	}
	if !more.Last.Before(d.Last) {
		d.Code = more.Code
	}
	added := more.Evidence
	added.Records = min(more.Records, before+behind)
	d.add(added)
}

// addRetry creates a PendingRetry for a rejected batch. It returns false if the table is full.
func (b *Tracker) addRetry(x *Batch) bool {
	if !b.retryQuota.admits(OwnerOf(x.Writer, x.Client), storedLimits) {
		return false
	}
	b.insertRetry(pendingRetryOf(x))
	return true
}

func (b *Tracker) insertRetry(d *PendingRetry) {
	d.Topic = strings.Clone(d.Topic)
	b.retries[d.key()] = d
	b.retryQuota.take(OwnerOf(d.Writer, d.Client))
	b.revision++
}

func (b *Tracker) removeRetry(d *PendingRetry) {
	delete(b.retries, d.key())
	b.retryQuota.release(OwnerOf(d.Writer, d.Client))
	b.revision++
}

// updateRetry applies a new batch to the PendingRetry of the same producer and partition, if there is one. It
// reports whether the batch was merged into that entry.
func (b *Tracker) updateRetry(x *Batch, f batchOutcome) (merged bool) {
	d := b.retries[retryKey{x.Writer, x.Stream}]
	switch {
	case d == nil:
	case d.isReplacedBy(x):
		b.removeRetry(d)
		b.count(d.Entry)
	case f == isAppended:
		b.credit(d, Counts{Retried: b.trim(d, x.lastSequence())})
	case f == isRetryPending:
		d.extend(pendingRetryOf(x))
		d.TimedOut, d.quiet, d.leaderEpoch = false, 0, x.LeaderEpoch
		b.revision++
		return true
	// The client has continued without the timed-out records, so the evidence stays.
	case d.TimedOut && sequenceDiff(x.Sequence, d.To) > 0:
	default: // This batch is counted separately, and the client may resend the other records with new sequence numbers.
		b.removeRetry(d)
		b.credit(d, Counts{Unknown: max(0, d.Records-int64(x.Records))})
	}
	return false
}

// endEarlierEpoch removes the PendingRetry of the producer's previous epoch, because the rejected batch may hold
// the same records with new sequence numbers. The leader never learns of an epoch in which nothing was stored, so
// the records would otherwise be counted twice.
func (b *Tracker) endEarlierEpoch(x *Batch) {
	earlier := retryKey{x.Writer, x.Stream}
	earlier.Epoch--
	if d := b.retries[earlier]; d != nil && !d.TimedOut {
		b.removeRetry(d)
		b.credit(d, Counts{Unknown: d.Records})
	}
}

func (d *PendingRetry) isReplacedBy(x *Batch) bool {
	return d.reusesSequences() && x.Sequence == d.From && x.Stamp != d.Stamp && x.Stamp != kafka.NoTimestamp && d.Stamp != kafka.NoTimestamp
}

// trim removes the sequence numbers up to and including `stored` from the PendingRetry, and returns the number of
// records removed.
func (b *Tracker) trim(d *PendingRetry, stored kafka.Sequence) (records int64) {
	if sequenceDiff(stored, d.From) < 0 {
		return 0
	}
	left := min(d.Records, max(0, sequenceDiff(d.To, stored)))
	records = d.Records - left
	d.From, d.Stamp, d.Records = stored.Add(1), kafka.NoTimestamp, left
	d.TimedOut, d.quiet = false, 0
	b.revision++
	if left == 0 {
		b.removeRetry(d)
	}
	return records
}

func (b *Tracker) credit(d *PendingRetry, c Counts) { b.activities.note(d.Writer, d.Client, d.Last, c) }
