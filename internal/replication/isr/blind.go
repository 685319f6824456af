package isr

import (
	"math"

	"holdfast/internal/protocol/kafka"
)

// BlindSpot says of which leader epochs a replica cannot prove that it has every acknowledged record. The zero value is none.
//
// A process that starts cannot tell a crash from a snapshot of its volume, so it is blind to all that came before. That ends when it
// catches up with a leader that is not, or when every replica is in sync. So a leader is blind only after all replicas in sync
// were down at once, and an ordinary fail-over has none.
type BlindSpot struct {
	Below kafka.LeaderEpoch
	// RanUntil is a time by which the last process on that directory had ended; 0 where the directory is a copy.
	RanUntil kafka.Timestamp
}

// BlindStart is the blind spot of a replica that has just been opened.
func BlindStart(ranUntil kafka.Timestamp) BlindSpot {
	return BlindSpot{Below: math.MaxInt32, RanUntil: ranUntil}
}

// Exists reports whether there is one.
func (b BlindSpot) Exists() bool { return b.Below > 0 }

// Leading is what is left in a leadership: a leader has what it acknowledges itself.
func (b BlindSpot) Leading(epoch kafka.LeaderEpoch) BlindSpot {
	b.Below = min(b.Below, epoch)
	return b
}

// Following is what is left after an answer of the leader. A copy lacks what its leader lacks, and once it has caught up, no more.
func (b BlindSpot) Following(leader BlindSpot, caughtUp bool) BlindSpot {
	if caughtUp || leader.Below > b.Below {
		return leader
	}
	return b
}

// Hides reports whether a record of this epoch, which the leader lacks, may have been acknowledged.
func (b BlindSpot) Hides(epoch kafka.LeaderEpoch) bool { return b.Exists() && epoch < b.Below }

// IsRestore reports whether a crash does not explain that the leader lacks a record that a broker appended at this time: a replica
// that is away while others take writes is not elected.
func (b BlindSpot) IsRestore(appended kafka.Timestamp) bool {
	return b.RanUntil == 0 || appended > b.RanUntil
}
