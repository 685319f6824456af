package catalog

import (
	"fmt"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// Mark is what a leader says of its log to a point.
type Mark struct {
	Epoch kafka.LeaderEpoch `json:"epoch"`
	Start kafka.Offset      `json:"start"`
	// High is its high watermark; NoOffset: it is new, and not sure of it (KIP-207).
	High kafka.Offset `json:"high"`
	// Fits: see the function. It is said of this version of the manifest.
	Fits    bool  `json:"fits"`
	Version int64 `json:"version"`
}

// Cover is one partition while a point is being made. The zero value is one that did not exist when it began.
type Cover struct {
	// Before is the manifest when the point began, and Start the log start that was noted then; 0 where no leader has told it.
	Before *meta.Manifest
	Start  kafka.Offset
	// End is the mark that was noted after the offsets of the groups; nil: no leader has told it.
	End *Mark
}

func breakOf(m *meta.Manifest) int64 {
	if m == nil {
		return 0
	}
	return m.Break
}

// start is the lowest offset that the point needs. What an earlier leader had deleted stays so, though this one has it.
func (c Cover) start(m *meta.Manifest) kafka.Offset {
	if c.Before != nil && breakOf(m) == c.Before.Break {
		return max(c.Start, c.Before.Start)
	}
	return c.Start
}

// Want is what the leader has to be asked for.
func (c Cover) Want() Want {
	if c.End == nil {
		return Want{Start: c.Start}
	}
	return Want{Start: c.Start, End: c.End.High}
}

// Asks reports whether the leader has anything to do for it. m may be nil.
func (c Cover) Asks(m *meta.Manifest) bool {
	w := c.Want()
	if m == nil {
		return w.End > w.Start
	}
	return w.End > m.End || w.Start > m.Start
}

// Of judges a manifest, which may be nil. lostAt is meta.ForcedRecovery.LostAt. isFinal: no upload can complete it.
func (c Cover) Of(m *meta.Manifest, lostAt kafka.LeaderEpoch) (p Partition, isFinal bool) {
	start := c.start(m)
	p = Partition{From: start, To: start}
	if m != nil {
		p.Version, p.Manifest = m.Version, ObjectOf(m)
		if p.From = max(start, m.Start); m.Break != breakOf(c.Before) { // the start that was noted may be of another history
			p.From = m.Start
		}
		if p.To = max(p.From, m.End); p.From < p.To {
			p.Bytes = m.Bytes
		}
	}
	switch end := c.End; {
	case end == nil:
		p.Lacks = "no leader has told where it ends"
	case lostAt > end.Epoch, end.Fits && breakOf(m) > end.Version:
		p.Lacks, isFinal = "it has lost records while the point was made", true
	case m != nil && m.State == meta.Flawed:
		p.Lacks = "an object of its backup is damaged, and is not replaced yet"
	case !end.Fits && breakOf(m) <= end.Version, m != nil && m.State != meta.Following:
		p.Lacks = "it is being uploaded anew"
	case start >= end.High:
	case m != nil && m.Start > start:
		p.Lacks, isFinal = fmt.Sprintf("offsets %d to %d were deleted before they were uploaded", start, min(m.Start, end.High)-1), true
	case p.To < end.High:
		p.Lacks = fmt.Sprintf("offsets %d to %d are not uploaded, or wait for an open transaction", p.To, end.High-1)
	}
	return p, isFinal
}
