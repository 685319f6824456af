package partition

import (
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
)

// mayBeginLocked reports whether the leader may start pushing to a follower whose fetch has matched the log.
func (x Pushes) mayBeginLocked(r FollowerRead, now time.Time) bool {
	p, s := x.p, x.p.mu.pushes
	if r.Push.To == nil || s == nil || s.run < pushAfter || now.Sub(s.last) > PushWithin || s.of(r.Replica) != nil ||
		p.checkReplicaLocked(r.Replica, r.CurrentEpoch) != kafka.ErrNone {
		return false
	}
	counts := p.mu.lead.InSync(r.Replica) && slices.Contains(p.mu.term.Candidates, isr.Candidate{ID: r.Replica, Epoch: r.ReplicaEpoch})
	return counts && r.From >= p.highLocked() && r.LogStart >= p.log.Start() && p.mu.failed == nil &&
		!p.mu.lead.IsBackingOff(now) && x.isPushable() && x.agreesOnCompactionLocked(r) && r.Push.To.Ready()
}

// agreesOnCompactionLocked reports whether the leader and the follower have nothing to tell each other about
// compaction, for which pushes have no room. Any later change of these values stops the pushing.
func (x Pushes) agreesOnCompactionLocked(r FollowerRead) bool {
	p := x.p
	compact, compactedTo := p.config.Load().Compact, p.log.CompactionState().SupersedeEnd
	switch {
	case r.Push.ReapableOnAll != p.everywhereLocked() || r.Push.CleanTarget != p.wantedLocked():
		return false
	case !compact:
		return compactedTo == 0
	case r.From < compactedTo || p.mu.reaping == nil:
		return false
	}
	// Tombstones wait for the follower's first report of their expiry, which the reports of pushes do not carry.
	_, known := p.reportedExpiryLocked(r.Replica)
	return known
}

// beginLocked starts pushing with the batches from the fetch offset up to `end`, which may be none. It returns false
// if they do not reach the log end, or the stream cannot take them.
func (x Pushes) beginLocked(r FollowerRead, batches []byte, end kafka.Offset) bool {
	p, to := x.p, r.Push.To
	first := Piece{Epoch: p.mu.epoch, From: r.From, HighWatermark: p.highLocked(), Records: batches}
	if end != p.log.End() || !to.Begin(p, first) || len(batches) > 0 && !to.Push(p, first, end) {
		return false
	}
	p.mu.pushes.list = append(p.mu.pushes.list, pushTarget{replica: r.Replica, by: to, parkedAt: r.From, next: end, start: r.LogStart,
		compact: p.config.Load().Compact})
	return true
}

// beginWith tries to start pushing with the records that a fetch has just read, and otherwise returns `read`
// unchanged. A distant follower of a busy partition needs this, because its fetches never find the log end.
func (x Pushes) beginWith(r FollowerRead, read FollowerResult, now time.Time) FollowerResult {
	p, rng := x.p, read.Range
	if rng.Source == nil || rng.Length > PushedMax || rng.Position == 0 || rng.Base != r.From || rng.End != read.Offsets.LogEnd {
		return read
	}
	batches := make([]byte, rng.Length)
	if rng.Source.ReadConfirmed(batches, rng.Position) != nil {
		return read // Sending the response meets the same error, and reports it.
	}
	p.mu.Lock()
	begun := x.mayBeginLocked(r, now) && x.beginLocked(r, batches, rng.End)
	p.mu.Unlock()
	if !begun {
		return read
	}
	rng.Source.Release()
	return FollowerResult{Pushed: true}
}
