package compaction

import "holdfast/internal/protocol/kafka"

// Reaping is the removal of tombstones and transaction markers. These records are the only evidence that a key was
// deleted or how a transaction ended, so a replica that has not copied them before they are reaped never learns of
// that event.

// PeerState is the compaction state that a replica sends along with the records that another replica fetches. The
// state is taken at the same moment as the records. The zero value describes a log that was never compacted.
type PeerState struct {
	// ReapableOnAll is the offset below which every replica that the leader waits for has all records on disk and
	// allows tombstones to be removed (see Ledger.ReapableEnd).
	ReapableOnAll kafka.Offset
	// CleanTarget is the offset up to which the leader needs its followers to compact. See Ledger.CleanTarget.
	CleanTarget kafka.Offset
	// SupersedeEnd and Reaped are copies of the fields of the same names in the sender's Ledger.
	SupersedeEnd, Reaped kafka.Offset
	// ReapCount is the number of times that tombstones or markers were removed from the log since the log was
	// opened.
	ReapCount int32
}

// Source identifies a leader's log between two removals of tombstones. A follower that copies its whole log from
// one Source never gets a deleted value without also getting the tombstone.
type Source struct {
	Epoch     kafka.LeaderEpoch
	ReapCount int32
	Known     bool
}

// Source returns the Source of the records that the leader sends with this state in the given leader epoch.
func (t PeerState) Source(epoch kafka.LeaderEpoch) Source { return Source{epoch, t.ReapCount, true} }

// FollowerLog holds the facts about a follower's log that decide whether the follower may have missed tombstones.
type FollowerLog struct {
	Start, End kafka.Offset
	// FirstSource is the Source from which the follower copied its first records. The value is known only if the
	// current process copied those records.
	FirstSource Source
	// Cleaned, SupersedeEnd and Reaped are copies of the fields of the same names in the follower's Ledger.
	Cleaned, SupersedeEnd, Reaped kafka.Offset
	// LeaderMayBeShort is true if the leader may lack records that the follower's compaction ledger counts on, because the
	// ledger may date from before a forced recovery or a restore of the leader.
	LeaderMayBeShort bool
}

// LacksKeys reports whether the follower may lack values that were compacted away in favour of later records, which
// neither it nor its leader has. That leader may still have the older values.
func (c FollowerLog) LacksKeys() bool { return c.LeaderMayBeShort && c.End < c.SupersedeEnd }

// MustRecopy reports whether the follower may hold a value whose tombstone the leader has already removed. Such a
// follower must copy the partition from scratch.
func (c FollowerLog) MustRecopy(leader PeerState, epoch kafka.LeaderEpoch) bool {
	return c.End > c.Start && c.End < leader.Reaped && c.FirstSource != leader.Source(epoch)
}

// ServesDeleted reports whether the follower may still have a value whose tombstone the leader removed without
// waiting for this follower. The follower has the tombstone too, but a consumer that reads the value and then
// switches to the leader would miss the tombstone.
func (c FollowerLog) ServesDeleted(leader PeerState) bool {
	return c.End >= leader.Reaped && max(c.Start, c.Cleaned, c.Reaped) < leader.Reaped
}

// Inherited returns the ledger that the follower must make durable before appending the records that the leader
// sent. A follower whose log already extends past the leader's compacted offsets keeps its own ledger unchanged.
func (c FollowerLog) Inherited(own Ledger, leader PeerState) Ledger {
	if c.End < leader.Reaped {
		own = own.Inherit(0, leader.Reaped)
	}
	if c.End < leader.SupersedeEnd {
		own = own.Inherit(leader.SupersedeEnd, 0)
	}
	return own
}
