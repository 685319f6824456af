package isr

import (
	"holdfast/internal/platform/invariant"
	"holdfast/internal/protocol/kafka"
)

// EpochEnd says where the records of one leader epoch end in some log, exclusive.
type EpochEnd struct {
	Epoch kafka.LeaderEpoch
	End   kafka.Offset
}

// History answers about the leader epochs of a log.
type History interface {
	// EndOf returns the largest epoch of the log that is at or below epoch, and where
	// it ends: at the start of the next one, or at the log's end. When the log has no
	// such epoch it returns NoLeaderEpoch and the start of its oldest one, or the
	// log's end when it has none at all.
	EndOf(epoch kafka.LeaderEpoch) EpochEnd
}

// Diverges is the leader's half of matching. It takes the leader's EndOf the follower's last epoch, and that epoch with the
// follower's log end. It returns where the follower's log leaves the leader's, and whether it does (KIP-595). Below every
// epoch that the leader knows, the answer names the follower's own, so that it keeps its records below the end. A follower
// without any epoch always matches.
func Diverges(own, follower EpochEnd) (EpochEnd, bool) {
	if follower.Epoch == kafka.NoLeaderEpoch {
		return EpochEnd{}, false
	}
	if own.Epoch == kafka.NoLeaderEpoch {
		own.Epoch = follower.Epoch
	}
	return own, own.Epoch != follower.Epoch || own.End < follower.End
}

// TruncationPoint is the follower's half: the offset to truncate to after a divergence, by epochs only and never by a
// high watermark (KIP-101). If it is the log's end, only an epoch without records goes (KAFKA-10706). One round may
// not be enough; the next fetch tells.
func TruncationPoint(own History, leader EpochEnd) kafka.Offset {
	return min(own.EndOf(leader.Epoch).End, leader.End)
}

// Follower is what a follower knows of its place behind one leader in one epoch.
// Every new epoch begins a new one, also under the same leader (KAFKA-7164): what
// was matched before is matched again. It belongs to one owner, as Leader does.
type Follower struct {
	epoch   kafka.LeaderEpoch
	matched kafka.Offset // exclusive end of what matches the leader's log; NoOffset: unknown
	// highWatermark is the highest value that this replica has ever known.
	highWatermark kafka.Offset
}

// Surrender is an operator's decision to go on with a replica that may lack committed
// records (meta.ForcedRecovery). The zero value allows nothing.
type Surrender struct {
	// Epoch is the one that the decision began. A log that holds nothing of it or of
	// later ones is from before.
	Epoch kafka.LeaderEpoch
	Cut   kafka.Offset // no log has to be cut below it
}

// Covers reports whether there was such a decision, and a log with this last epoch is from before it.
func (s Surrender) Covers(last kafka.LeaderEpoch) bool { return s != (Surrender{}) && last < s.Epoch }

// NewFollower begins to follow in epoch. highWatermark is the highest value that
// this replica has ever known, also before a restart.
func NewFollower(epoch kafka.LeaderEpoch, highWatermark kafka.Offset) Follower {
	invariant.Check(highWatermark >= 0, "high watermark %d", highWatermark)
	return Follower{epoch: epoch, matched: kafka.NoOffset, highWatermark: highWatermark}
}

// HighWatermark is the highest value that this replica has ever known. It is what
// the guard compares with; readers of this replica see no more than its log's end.
func (f *Follower) HighWatermark() kafka.Offset { return f.highWatermark }

// HasMatched reports whether the log has matched the leader's in this epoch.
func (f *Follower) HasMatched() bool { return f.matched != kafka.NoOffset }

// Surrendered notes that the log was cut, perhaps below the high watermark, and ends at end.
func (f *Follower) Surrendered(end kafka.Offset) {
	f.matched, f.highWatermark = min(f.matched, end), min(f.highWatermark, end)
}

// Matched notes that the leader has answered a fetch without divergence, and that
// the log now ends at end: what was there before matches, and what was added came
// from the leader. It reports whether this is the first match in the epoch: the
// owner then reports durable progress, for an idle partition has no flush to wait
// for. leaderHighWatermark is the answer's.
func (f *Follower) Matched(end, leaderHighWatermark kafka.Offset) (first bool) {
	invariant.Check(end >= f.matched, "the matched end goes from %d back to %d", f.matched, end)
	first = f.matched == kafka.NoOffset
	f.matched = end
	f.highWatermark = max(f.highWatermark, min(leaderHighWatermark, end))
	return first
}

// Restarted notes that the log was emptied and begins anew at start, because the
// leader has deleted or evicted all offsets that the follower had.
func (f *Follower) Restarted(start kafka.Offset) {
	f.matched, f.highWatermark = start, max(f.highWatermark, start)
}

// Progress is what may be reported as durable to this leader: the part of the
// durable prefix that matches the leader's log. False before the first match of
// the epoch: a suffix that the leader does not have must not be counted.
func (f *Follower) Progress(durable kafka.Offset) (kafka.Offset, bool) {
	if f.matched == kafka.NoOffset {
		return 0, false
	}
	return min(durable, f.matched), true
}
