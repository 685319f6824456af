package meta

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// CutOff is the metadata record of a topic's offsets at the start of an erasure. It lets a later check tell the records
// that were deleted by then from those that retention and compaction have deleted since.
type CutOff struct {
	ID         kafka.TopicID   `json:"ID"`
	At         kafka.Timestamp `json:"At"`
	Partitions []LogBounds     `json:"Partitions"`
}

// LogBounds enclose a partition's deleted records. All records below Start are deleted. Those below End may be superseded,
// aborted or tombstones.
type LogBounds struct {
	Start kafka.Offset `json:"Start"`
	End   kafka.Offset `json:"End"`
}

// CutOffsMax is the number of days for which a topic keeps its last cut-off. Only days with an erasure count.
const CutOffsMax = 32

// Kind implements Record.
func (*CutOff) Kind() Kind { return KindCutOff }

func (*CutOff) version() uint8 { return 1 }

func (c *CutOff) body(dst []byte) []byte {
	dst = appendNaturals(bin.AppendUUID(dst, c.ID), int64(c.At), int64(len(c.Partitions)))
	for _, p := range c.Partitions {
		dst = appendNaturals(dst, int64(p.Start), int64(p.End))
	}
	return dst
}

func decodeCutOff(_ uint8, r *bin.Reader) *CutOff {
	c := &CutOff{ID: kafka.TopicID(r.UUID()), At: kafka.Timestamp(natural(r))}
	for range count(r, math.MaxInt32, 2) {
		c.Partitions = append(c.Partitions, LogBounds{Start: kafka.Offset(natural(r)), End: kafka.Offset(natural(r))})
	}
	return c
}

// applyCutOff adds a cut-off, which replaces an earlier one of the same day.
func (a *applier) applyCutOff(c *CutOff) error {
	const day = 24 * 3600 * 1000
	t := a.edit(c.ID)
	if t == nil {
		return fmt.Errorf("topic %s: %w", c.ID, errUnknown)
	}
	kept := slices.DeleteFunc(slices.Clone(t.CutOffs), func(old *CutOff) bool { return old.At/day >= c.At/day })
	kept = append(kept, c)
	t.CutOffs = kept[max(0, len(kept)-CutOffsMax):]
	return nil
}

// CutOffFrom returns the topic's first cut-off at or after a time, or nil. It covers all that was deleted before that time.
func (t *Topic) CutOffFrom(at kafka.Timestamp) *CutOff {
	if i := slices.IndexFunc(t.CutOffs, func(c *CutOff) bool { return c.At >= at }); i >= 0 {
		return t.CutOffs[i]
	}
	return nil
}

// cutOffsText describes the topic's cut-offs for Image.String.
func (t *Topic) cutOffsText() string {
	var text strings.Builder
	for _, c := range t.CutOffs {
		fmt.Fprintf(&text, " cut-off at %d %v", c.At, c.Partitions)
	}
	return text.String()
}
