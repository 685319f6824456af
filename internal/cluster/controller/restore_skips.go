package controller

import (
	"cmp"
	"fmt"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// SkippedRangesMax is the maximum number of offset ranges that one restore skips.
const SkippedRangesMax = ArchiveStep

// SkipDamage is the command with which an operator allows a restore to give up the records of damaged objects, and to
// go on after them.
type SkipDamage struct {
	Number int64           `json:"Number"`
	By     kafka.Principal `json:"By"` // By is the requesting principal; see WithPrincipal.
}

// SkipRestored is the command with which the leader of a restored partition gives up offsets that it cannot read from
// the store. The leader writes the gap only when the range is in the metadata, so no gap goes unrecorded.
type SkipRestored struct {
	Number int64             `json:"Number"`
	Epoch  kafka.LeaderEpoch `json:"Epoch"`
	Range  meta.SkippedRange `json:"Range"`
}

func (c SkipDamage) decide(d *decision) (Reply, error) {
	r, err := d.runningRestore(c.Number)
	if err != nil {
		return Reply{}, err
	}
	if !r.SkipsDamage {
		r.SkipsDamage, r.GaveUpBy = true, (meta.Incident{Attribution: meta.Attribution{By: c.By}}).Clipped().By
		d.emit(r)
	}
	return Reply{}, nil
}

func (c SkipRestored) decide(d *decision) (Reply, error) {
	r, err := d.runningRestore(c.Number)
	if err != nil {
		return Reply{}, err
	}
	x := c.Range
	p, exists := d.image.Partition(x.ID)
	switch {
	case !r.SkipsDamage:
		return Reply{}, refuse(kafka.ErrPolicyViolation, "nobody has told restore %d to skip damaged objects", r.Number)
	case !exists || !isRestoredBy(d.image.TopicByID(x.ID.TopicID), r) || x.From < 0 || x.To <= x.From:
		return Reply{}, refuse(kafka.ErrInvalidRequest, "restore %d does not copy those offsets", r.Number)
	case p.LeaderEpoch != c.Epoch:
		return Reply{}, refuse(kafka.ErrFencedLeaderEpoch, "the partition has another leader")
	}
	r.Skipped = slices.DeleteFunc(slices.Clone(r.Skipped), func(old meta.SkippedRange) bool {
		touches := old.ID == x.ID && old.From <= x.To && x.From <= old.To
		if touches {
			x.From, x.To = min(x.From, old.From), max(x.To, old.To)
		}
		return touches
	})
	if len(r.Skipped) >= SkippedRangesMax {
		return Reply{}, refuse(kafka.ErrPolicyViolation, "restore %d has skipped %d ranges, and skips no more", r.Number, len(r.Skipped))
	}
	r.Skipped = append(r.Skipped, x)
	d.emit(r)
	return Reply{}, nil
}

func isRestoredBy(t *meta.Topic, r *meta.Restore) bool {
	return t.Mirror != nil && t.Mirror.Link == r.Link()
}

// addSkipped adds the ranges that the restore has skipped in undeleted topics to what the command lacks, and to its
// notes. It returns the number of those ranges.
func (c *EndRestore) addSkipped(image *meta.Image, r *meta.Restore) int {
	var ranges []meta.Range
	var notes []string
	for _, x := range r.Skipped {
		if t := image.TopicByID(x.ID.TopicID); t != nil && t.Deleted == nil {
			lost := meta.Range{Topic: t.Name, Partition: x.ID.Partition, From: x.From, To: x.To}
			ranges, notes = append(ranges, lost), append(notes, fmt.Sprintf("%s were given up, because their backup is damaged", lost))
		}
	}
	c.Lacking, c.Notes, c.By = append(ranges, c.Lacking...), append(notes, c.Notes...), cmp.Or(c.By, r.GaveUpBy)
	return len(ranges)
}
