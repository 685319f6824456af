package drop

import (
	"time"

	"holdfast/internal/protocol/kafka"
)

// ProducerState is what a partition leader knows about one producer id and epoch. The zero value means that the
// leader did not respond.
type ProducerState struct {
	Knowledge Knowledge `json:"memory"`
	// Committed is the producer's last sequence number below the high watermark, or NoSequence if there is none. It
	// is valid if Knowledge is Remembered.
	Committed   kafka.Sequence    `json:"committed"`
	LeaderEpoch kafka.LeaderEpoch `json:"leader_epoch"`
	// Open is true if the partition would accept a retry now, and none of the producer's batches is waiting to be
	// committed.
	Open bool `json:"open"`
}

// Knowledge says whether a leader can tell which of a producer's sequence numbers are stored.
type Knowledge string

// These values say whether the leader still has the producer's state.
const (
	Remembered Knowledge = "remembered" // The leader knows what the producer has stored, which may be nothing.
	Forgotten  Knowledge = "forgotten"  // The leader may have evicted the producer's state.
	Ended      Knowledge = "ended"      // The producer has a newer epoch, or the topic was deleted.
)

// PendingStreams returns the producers and partitions that have pending retries, as map keys with zero values.
// Retries that have timed out are included only if `all` is true.
func (b *Tracker) PendingStreams(all bool) map[Stream]ProducerState {
	streams := map[Stream]ProducerState{}
	for _, d := range b.retries {
		if all || !d.TimedOut {
			streams[d.Stream] = ProducerState{}
		}
	}
	return streams
}

// HasPendingRetries reports whether any rejected batch still has to be checked with its partition leader.
func (b *Tracker) HasPendingRetries() bool { return len(b.retries) > 0 }

// ResolveRetries applies one round of the leaders' responses to the pending retries. A retry times out once its
// partition has been writable for `timeout`. Each round counts as `step` regardless of the real time, because a
// broker that was paused could not observe retries.
func (b *Tracker) ResolveRetries(answers map[Stream]ProducerState, step, timeout time.Duration) {
	for _, d := range b.retries {
		if s, asked := answers[d.Stream]; asked {
			b.resolveRetry(d, s, step, timeout)
		}
	}
}

func (b *Tracker) resolveRetry(d *PendingRetry, s ProducerState, step, timeout time.Duration) {
	isStored := s.Knowledge == Remembered && s.Committed != kafka.NoSequence && sequenceDiff(s.Committed, d.From) >= 0
	isUntrackable := s.Knowledge == Ended || s.Knowledge == Forgotten && s.LeaderEpoch != d.leaderEpoch
	switch {
	case isStored && d.reusesSequences(): // The stored sequence numbers may belong to different records.
		b.credit(d, Counts{Unknown: b.trim(d, s.Committed)})
	case isStored:
		b.credit(d, Counts{Retried: b.trim(d, s.Committed)})
	case isUntrackable && d.TimedOut:
	case isUntrackable:
		b.removeRetry(d)
		b.credit(d, Counts{Unknown: d.Records})
	case !s.Open:
		d.quiet = 0
	case d.quiet < timeout:
		d.quiet += step
	case !d.TimedOut:
		d.TimedOut = true
		b.revision++
	}
}
