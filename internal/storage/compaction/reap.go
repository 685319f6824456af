package compaction

import "holdfast/internal/protocol/kafka"

// Tombstones and markers are reaped: they are the last sign of a key or of a transaction, and
// whoever has not seen them when they go never will.

// Told is what a replica says with the records that another one copies. It is of the same moment
// as the records. The zero value is that of a log that was never cleaned.
type Told struct {
	// Everywhere: every replica that the leader waits for has everything below it on its disk, and
	// is ripe so far (Ledger.Ripe).
	Everywhere kafka.Offset
	// Wanted is Ledger.Wanted of the leader.
	Wanted kafka.Offset
	// Used and Reaped are those of the Ledger.
	Used, Reaped kafka.Offset
	// Reapings counts how often tombstones or markers have left the log since it was opened.
	Reapings int32
}

// Source is a leader's log between two reapings. Whoever copies all of it from one source gets
// no value without the tombstone that deletes it.
type Source struct {
	Epoch    kafka.LeaderEpoch
	Reapings int32
	Known    bool
}

// Source is where the records come from that a leader sends in an epoch.
func (t Told) Source(epoch kafka.LeaderEpoch) Source { return Source{epoch, t.Reapings, true} }

// Copy is a follower's copy of a log, as far as reaping matters.
type Copy struct {
	Start, End kafka.Offset
	// Began is where the first records came from, if this process has seen that.
	Began Source
	// Cleaned, Used and Reaped are those of its Ledger.
	Cleaned, Used, Reaped kafka.Offset
	// Overtaken: its ledger may be from before a forced recovery.
	Overtaken bool
}

// LacksKeys reports whether values may be missing for the sake of later records that it was still to
// copy, and that a forced recovery has given up. Its new leader may have those values.
func (c Copy) LacksKeys() bool { return c.Overtaken && c.End < c.Used }

// MustBeginAnew reports whether a follower may hold a value whose tombstone its leader has reaped.
func (c Copy) MustBeginAnew(leader Told, epoch kafka.LeaderEpoch) bool {
	return c.End > c.Start && c.End < leader.Reaped && c.Began != leader.Source(epoch)
}

// ServesDeleted reports whether a follower may still have a value whose tombstone its leader has reaped
// without waiting for it. It has the tombstone, too, but a reader that moves to the leader would miss it.
func (c Copy) ServesDeleted(leader Told) bool {
	return c.End >= leader.Reaped && max(c.Start, c.Cleaned, c.Reaped) < leader.Reaped
}

// Inherited is the ledger that has to be durable before the follower appends what the leader has
// sent. A copy that has all that the leader has cleaned inherits nothing.
func (c Copy) Inherited(own Ledger, leader Told) Ledger {
	if c.End < leader.Reaped {
		own = own.Inherit(0, leader.Reaped)
	}
	if c.End < leader.Used {
		own = own.Inherit(leader.Used, 0)
	}
	return own
}
