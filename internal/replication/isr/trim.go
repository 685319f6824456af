package isr

import (
	"slices"

	"holdfast/internal/protocol/kafka"
)

// Trim is a deletion of the records below Start, which the leader has carried out in its own log.
type Trim struct {
	Epoch kafka.LeaderEpoch
	Start kafka.Offset
	// End is where the leader's log ended then. Followers move their start before they take records,
	// so one that lacks the trim has nothing from End on.
	End kafka.Offset
}

// TrimState is how far a trim has come.
type TrimState uint8

const (
	// TrimWaits: an election could still undo it.
	TrimWaits TrimState = iota
	// TrimHolds: whoever is elected has it.
	TrimHolds
	// TrimLacksReplicas: it cannot hold before more replicas are in sync.
	TrimLacksReplicas
)

// Trimmed tells that the own log starts at start or later, durably. From here on nobody joins
// the ISR whose log starts earlier.
func (l *Leader) Trimmed(start kafka.Offset) Trim {
	own := l.replica(l.self)
	own.start = max(own.start, start)
	return Trim{Epoch: l.epoch, Start: start, End: l.end}
}

// TrimState judges a trim of this leadership, much as the high watermark judges a write.
//
// The ELR needs no look: it is empty while min ISR are in sync, and is filled from the ISR.
// A recovery election hears one of those min ISR. Once they have all below End, no log that
// lacks the trim is longer than theirs, and of equal logs the later start wins.
func (l *Leader) TrimState(t Trim) TrimState {
	lacks := func(r replica) bool { return r.start < t.Start }
	counts := func(r replica) bool { return (r.committed || r.proposed) && lacks(r) }
	switch {
	case !slices.ContainsFunc(l.replicas, lacks):
		return TrimHolds
	case !l.CanAppend():
		return TrimLacksReplicas
	case slices.ContainsFunc(l.replicas, counts), l.highWatermark < t.End:
		return TrimWaits
	}
	return TrimHolds
}

// lacksTrim reports whether a replica would serve records that may have been deleted for good.
func (l *Leader) lacksTrim(r *replica) bool { return r.start < l.replica(l.self).start }
