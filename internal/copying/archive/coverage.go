package archive

import (
	"fmt"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// LeaderOffsets is the state of a log that its leader reports to the controller while a restore point is created.
type LeaderOffsets struct {
	Epoch kafka.LeaderEpoch `json:"epoch"`
	Start kafka.Offset      `json:"start"`
	// High is the high watermark. It is NoOffset if the leader is new and does not know the high watermark for
	// certain yet (KIP-207).
	High kafka.Offset `json:"high"`
	// Matches is true if the log has not diverged from the manifest with the version Version. See MatchesLog.
	Matches bool  `json:"fits"`
	Version int64 `json:"version"`
}

// Coverage holds the offset range that a restore point in progress must cover in one partition. The zero value
// stands for a partition that did not exist when the point began.
type Coverage struct {
	// Before is the partition's manifest when the restore point began. Start is the log start offset at that time,
	// or 0 if no leader reported it.
	Before *meta.Manifest
	Start  kafka.Offset
	// Tier is the record that a tiered partition had when the restore point began, or nil.
	Tier *meta.Tier
	// End holds the leader's offsets, fetched after the committed offsets of the groups. It is nil until a leader
	// has reported them.
	End *LeaderOffsets
}

func breakOf(m *meta.Manifest) int64 {
	if m == nil {
		return 0
	}
	return m.Break
}

// start returns the lowest offset that the restore point needs. Records that an earlier leader deleted stay
// excluded, even if the current leader still has them.
func (c Coverage) start(m *meta.Manifest) kafka.Offset {
	if c.Before != nil && breakOf(m) == c.Before.Break {
		return max(c.Start, c.Before.Start)
	}
	return c.Start
}

// Target returns the offset range that the leader must be asked to upload.
func (c Coverage) Target() UploadTarget {
	if c.End == nil {
		return UploadTarget{Start: c.Start}
	}
	return UploadTarget{Start: c.Start, End: c.End.High}
}

// NeedsUpload reports whether the leader has to update the manifest `m` for this restore point. `m` may be nil.
func (c Coverage) NeedsUpload(m *meta.Manifest) bool {
	w := c.Target()
	if m == nil {
		return w.End > w.Start
	}
	return w.End > m.End || w.Start > m.Start
}

// Evaluate returns the partition as a restore point would have it with the manifest `m`, which may be nil. If
// records are missing, `p.Lacks` gives the reason, and `isFinal` is true if no further upload can supply them.
// `lostAt` is the first leader epoch after the last forced recovery that may have lost records, or 0.
func (c Coverage) Evaluate(m *meta.Manifest, lostAt kafka.LeaderEpoch) (p Partition, isFinal bool) {
	start := c.start(m)
	p = Partition{From: start, To: start}
	if m != nil {
		p.Version, p.Manifest, p.Break, p.Kept = m.Version, ObjectOf(m), m.Break, m.Kept
		p.Cleaned, p.Reaped = m.Cleaned, m.Reaped
		// The log has diverged since the restore point began, so the recorded start offset may belong to the old
		// log.
		if p.From = max(start, m.Start); m.Break != breakOf(c.Before) {
			p.From = m.Start
		}
		if p.To = max(p.From, m.End); p.From < p.To {
			p.Bytes = m.Bytes
		}
	}
	switch end := c.End; {
	case end == nil:
		p.Lacks = "no leader has told where it ends"
	case lostAt > end.Epoch, end.Matches && breakOf(m) > end.Version:
		p.Lacks, isFinal = "it has lost records while the point was made", true
	case m != nil && m.State == meta.PartlyDamaged:
		p.Lacks = "an object of its backup is damaged, and is not replaced yet"
	case !end.Matches && breakOf(m) <= end.Version, m != nil && m.State != meta.Following:
		p.Lacks = "it is being uploaded anew"
	case start >= end.High:
	case m != nil && m.Start > start:
		p.Lacks, isFinal = fmt.Sprintf("offsets %d to %d were deleted before they were uploaded", start, min(m.Start, end.High)-1), true
	case p.To < end.High:
		p.Lacks = fmt.Sprintf("offsets %d to %d are not uploaded, or wait for an open transaction", p.To, end.High-1)
	}
	if c.Tier == nil {
		return p, isFinal
	}
	return c.withTier(p, m, lostAt, isFinal)
}

// withTier completes the result of Evaluate for a tiered partition.
func (c Coverage) withTier(p Partition, m *meta.Manifest, lostAt kafka.LeaderEpoch, isFinal bool) (Partition, bool) {
	p.Tiered, p.Evictable, p.From = true, c.Tier.Evictable, max(p.From, c.Tier.Start)
	if p.To = max(p.From, p.To); m != nil {
		p.OldestAge = m.OldestAge
	}
	// A log that matched must not have been uploaded anew since, and a log that did not match must have been.
	p.MatchesLog = c.End != nil && lostAt <= c.End.Epoch && c.End.Matches == (breakOf(m) <= c.End.Version)
	if p.Lacks == "" && c.Tier.MayHaveEvicted() && p.To < c.Tier.Evictable {
		p.Lacks = fmt.Sprintf("the evicted offsets %d to %d are not in this archive", c.Tier.Start, c.Tier.Evictable-1)
		return p, true
	}
	return p, isFinal
}
