package partition

import (
	"errors"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/permit"
)

// localRetention returns the limits of the local log. They evict nothing while tiering is switched off.
func (t Tiered) localRetention() log.LocalRetention {
	if c := t.p.config.Load(); c.Tiering.Evicts() {
		return log.LocalRetention{Ms: c.Tiering.LocalMs, Bytes: c.Tiering.LocalBytes, ByTimestamp: c.Copied}
	}
	return log.LocalRetention{Ms: -1, Bytes: -1}
}

// Due returns the end offset and the size of a leader's oldest segments that exceed the local retention and end at or
// below the offset `below`. Both are 0 if there are none.
func (t Tiered) Due(now kafka.Timestamp, below kafka.Offset) (end kafka.Offset, bytes int64) {
	o := t.p.Offsets()
	if !o.Leading {
		return 0, 0
	}
	return t.p.log.DueForEviction(t.localRetention(), now, min(below, o.HighWatermark))
}

// Backlog returns how many bytes of this replica exceed the local retention, whether it leads or follows.
func (t Tiered) Backlog(now kafka.Timestamp) int64 {
	return t.p.log.BytesBeyond(t.localRetention(), now)
}

// FollowerRoom estimates how many bytes a copy may use on the fullest disk of the in-sync followers.
func (t Tiered) FollowerRoom() int64 {
	t.p.mu.Lock()
	defer t.p.mu.Unlock()
	return t.p.outward.fills.followerRoom(t.p.mu.term.ISR)
}

// IsRollDue reports whether the active segment has records beyond local.retention.ms, so that a retention check rolls it.
func (t Tiered) IsRollDue(now kafka.Timestamp) bool {
	return t.p.log.IsRollDue(t.localRetention(), now)
}

// Evict deletes a leader's oldest segments that exceed the local retention at a confirmed time, up to the offset
// `below` and never beyond Tier.Evictable. Clients lose no record by that, so retention.groups does not apply, and the
// listener is not told. Followers follow the new local start. Evict blocks on disk I/O.
func (t Tiered) Evict(confirmed permit.Confirmed, below kafka.Offset) (Upkeep, error) {
	p := t.p
	at, err := confirmed.Time()
	if err != nil {
		return Upkeep{}, err
	}
	end, _ := t.Due(at, min(below, p.Tier().Evictable))
	if end == 0 || p.Err() != nil {
		return Upkeep{}, nil
	}
	if p.isListenedTo() { // When these records expire, share groups must not count their markers as missed records.
		p.log.SkippedOffsets().BeforeRemoval(end)
	}
	t.extendEvictedTimes(end)
	deleted, evictErr := p.log.Evict(t.localRetention(), at, end)
	done, sweepErr := p.sweep(at, deleted)
	return done, errors.Join(evictErr, sweepErr, p.ResumeStable())
}

// EvictBelow raises the local log start to `start`, but not beyond Tier.Evictable, regardless of the local retention.
// It is for records that are corrupt on every replica. It blocks on disk I/O.
func (t Tiered) EvictBelow(start kafka.Offset) error {
	defer t.p.notify(0)
	return t.p.log.SetStart(min(start, t.p.Tier().Evictable))
}
