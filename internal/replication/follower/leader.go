package follower

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/compaction"
)

// Fetch is what a leader knows about a follower's fetch.
type Fetch struct {
	IsInISR, IsInELR bool
	IsCandidate      bool // The leader's metadata has this incarnation of the follower's broker as live.
	From             kafka.Offset
	// HighWatermark and Cleaned are the leader's.
	HighWatermark, Cleaned kafka.Offset
}

// Tell decides whether a leader's response includes its compaction state `own`, and whether it includes records. That
// state can make a follower discard its log, so a follower on which an election may rely must not get it.
func (x Fetch) Tell(own compaction.PeerState) (state, records bool) {
	isListed := x.IsInISR || x.IsInELR
	switch {
	case own.SupersedeEnd == 0:
		return false, true
	case isListed && !x.IsCandidate && x.From < own.Reaped: // It has restarted, and waits until the metadata settles its status.
		return false, false
	// It has all committed records, and so has seen every removed tombstone. Compacted records are committed, even if a
	// crash has moved the high watermark back.
	case isListed && x.IsCandidate && x.From >= max(x.HighWatermark, x.Cleaned):
		return false, true
	}
	return true, true
}
