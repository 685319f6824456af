package isr

import (
	"math"

	"holdfast/internal/protocol/kafka"
)

// BlindSpot is the range of leader epochs (those below Below) for which a replica cannot prove that it has every
// acknowledged record. The zero value is the empty range.
//
// A starting process cannot distinguish a crash from a restored volume snapshot, so its blind spot covers all
// earlier epochs. The blind spot ends when the replica catches up with a leader that has none, or when all replicas
// are in sync. A leader therefore has a blind spot only after the whole ISR was down at once, and never after an
// ordinary failover.
type BlindSpot struct {
	Below kafka.LeaderEpoch
	// RanUntil is a time by which the previous process on the replica's data directory had stopped. It is 0 if the
	// directory is known to be a copy.
	RanUntil kafka.Timestamp
}

// BlindStart returns the BlindSpot of a replica that has just been opened, which covers all leader epochs.
func BlindStart(ranUntil kafka.Timestamp) BlindSpot {
	return BlindSpot{Below: math.MaxInt32, RanUntil: ranUntil}
}

// Exists reports whether the blind spot covers any leader epoch.
func (b BlindSpot) Exists() bool { return b.Below > 0 }

// AsLeader returns the blind spot that remains when the replica becomes leader in `epoch`. A leader has every
// record that it acknowledges itself, so only earlier epochs remain.
func (b BlindSpot) AsLeader(epoch kafka.LeaderEpoch) BlindSpot {
	b.Below = min(b.Below, epoch)
	return b
}

// AfterFetch returns a follower's blind spot after a fetch response. A follower may lack whatever its leader lacks,
// and once it has caught up it lacks nothing else.
func (b BlindSpot) AfterFetch(leader BlindSpot, caughtUp bool) BlindSpot {
	if caughtUp || leader.Below > b.Below {
		return leader
	}
	return b
}

// MayHideAcked reports whether a record of this leader epoch that the leader lacks may nevertheless have been
// acknowledged.
func (b BlindSpot) MayHideAcked(epoch kafka.LeaderEpoch) bool { return b.Exists() && epoch < b.Below }

// IsRestore reports whether the leader must have been restored from a backup, given that it lacks a record appended
// at the time `appended`. A crash cannot explain a missing record from after the leader's process stopped, because
// a replica that was down during writes is not elected.
func (b BlindSpot) IsRestore(appended kafka.Timestamp) bool {
	return b.RanUntil == 0 || appended > b.RanUntil
}
