package isr

import (
	"slices"

	"holdfast/internal/protocol/kafka"
)

// Trim is a DeleteRecords operation that the leader has applied to its own log. It deletes the records below Start.
type Trim struct {
	Epoch kafka.LeaderEpoch
	Start kafka.Offset
	// End is the leader's log end offset at the time of the deletion. Followers advance their log start offset
	// before they append, so a follower that has not applied the deletion has no records at or above End.
	End kafka.Offset
}

// TrimState is the replication progress of a DeleteRecords operation.
type TrimState uint8

const (
	// TrimPending means that a leader election could still bring the deleted records back.
	TrimPending TrimState = iota
	// TrimCommitted means that every replica that could be elected has applied the deletion.
	TrimCommitted
	// TrimLacksReplicas means that the deletion cannot be committed until more replicas are in sync.
	TrimLacksReplicas
)

// Trimmed records that the leader has durably raised its log start offset to at least `start`. From then on, the
// leader does not expand the ISR with a replica whose log starts earlier.
func (l *Leader) Trimmed(start kafka.Offset) Trim {
	own := l.replica(l.self)
	own.start = max(own.start, start)
	return Trim{Epoch: l.epoch, Start: start, End: l.end}
}

// TrimState returns whether a DeleteRecords operation of this leader epoch is committed, much as the high watermark
// does for a write.
//
// The ELR need not be checked, because it is empty while min ISR replicas are in sync and is filled only from the
// ISR. A recovery election gets a report from at least one of those replicas. Once they have all records below
// t.End, no log without the deletion is longer than theirs, and among equal logs the election prefers the higher
// log start offset.
func (l *Leader) TrimState(t Trim) TrimState {
	lacks := func(r replica) bool { return r.start < t.Start }
	counts := func(r replica) bool { return (r.committed || r.proposed) && lacks(r) }
	switch {
	case !slices.ContainsFunc(l.replicas, lacks):
		return TrimCommitted
	case !l.CanAppend():
		return TrimLacksReplicas
	case slices.ContainsFunc(l.replicas, counts), l.highWatermark < t.End:
		return TrimPending
	}
	return TrimCommitted
}

// lacksTrim reports whether the replica's log starts before the leader's, so that it could serve deleted records.
// The leader does not expand the ISR with such a replica.
func (l *Leader) lacksTrim(r *replica) bool { return r.start < l.replica(l.self).start }

// FollowersStartAt reports whether the log of every follower, in sync or not, is known to start at or above `start`.
func (l *Leader) FollowersStartAt(start kafka.Offset) bool {
	for _, r := range l.replicas {
		if r.id != l.self && r.start < start {
			return false
		}
	}
	return true
}
