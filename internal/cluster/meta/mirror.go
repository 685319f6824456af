package meta

import (
	"bytes"
	"fmt"
	"iter"
	"math"
	"slices"

	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// Link is another cluster, the source, from which topics are mirrored. Its address and login are in the brokers' files.
type Link struct {
	Name     string
	Source   string // its cluster id; empty: it tells none
	Throttle int64  // bytes a second that each broker may copy; 0: no limit
	// Pattern chooses the topics of a standby, now and later; empty: the link is none.
	Pattern string
	Since   kafka.Timestamp // it is a standby, or the last round of its earlier pattern began
	// Rounds counts the finished rounds: of a standby, or those that read the settings of compacted mirrors.
	// The last began at RoundAt, which is 0 before the first of this pattern,
	// and left out so many topics, partitions and groups.
	Rounds  int64
	RoundAt kafka.Timestamp
	Listed  int
}

// RemoveLink ends a link that no topic names.
type RemoveLink struct{ Name string }

// MirrorPhase says who writes a topic that was created as a mirror. The numbers are on disk.
type MirrorPhase uint8

// The phases. A promotion is for good.
const (
	Copying  MirrorPhase = 1
	Standby  MirrorPhase = 2 // copying, with the offsets of its groups
	Promoted MirrorPhase = 3
	Forced   MirrorPhase = 4 // promoted without the checks
)

// String is the word that users see.
func (p MirrorPhase) String() string {
	return [...]string{"", "mirror", "standby", "promoted", "forced"}[min(p, Forced)]
}

// Divergence is a partition that has stopped, because the source no longer has what was copied from it.
type Divergence struct {
	Partition kafka.PartitionIndex
	At        kafka.Offset // the first offset that is known to differ
	Reason    string
}

// Mirror is what a topic has that was created as a mirror. As a record it replaces the topic's earlier one.
type Mirror struct {
	ID       kafka.TopicID
	Link     string        // empty: the topic has outlived its link
	SourceID kafka.TopicID // zero: the source tells none
	Phase    MirrorPhase
	// Ends are where the partitions ended at the promotion; NoOffset where that is not known. Their first own record comes
	// Skip offsets later.
	Ends     []kafka.Offset
	Skip     int64
	Diverged []Divergence // ascending; after a restore, the mark of a partial copy: see IsPartial
	// WasCompacted: the source has compacted it, and no longer does. The copy may still have missed a tombstone.
	WasCompacted bool

	// What follows is for LevelCutover, and in version 2.

	// Since is when it was made, and after its promotion when that was; 0: not known.
	Since kafka.Timestamp
	// Return is its way back to the source; nil: none was begun.
	Return *Return
	// Even has a mark for each group that was not further at the source than here when other topics went back. The mark is of
	// its name and its offsets here. While it fits, a higher offset there means that the group has gone on there.
	Even []uint64
}

// IsCopying reports whether only the link writes to the topic. m may be nil.
func (m *Mirror) IsCopying() bool { return m != nil && m.Phase <= Standby }

// IsStandby reports whether the topic's groups belong to the source, too. m may be nil.
func (m *Mirror) IsStandby() bool { return m != nil && m.Phase == Standby }

// End is where a partition ended at the promotion; NoOffset where that is not known. m may be nil.
func (m *Mirror) End(index kafka.PartitionIndex) kafka.Offset {
	if m == nil || int(index) >= len(m.Ends) {
		return kafka.NoOffset
	}
	return m.Ends[index]
}

// FirstOwn is the lowest offset that a producer may get in a partition. m may be nil.
func (m *Mirror) FirstOwn(index kafka.PartitionIndex) kafka.Offset {
	if end := m.End(index); end != kafka.NoOffset {
		return end.Add(m.Skip)
	}
	return 0
}

// DivergenceOf is that of a partition, if it has diverged.
func (m *Mirror) DivergenceOf(index kafka.PartitionIndex) (Divergence, bool) {
	i, found := slices.BinarySearchFunc(m.Diverged, index, func(d Divergence, index kafka.PartitionIndex) int {
		return int(d.Partition - index)
	})
	if !found {
		return Divergence{}, false
	}
	return m.Diverged[i], true
}

func (m *Mirror) equal(o *Mirror) bool {
	return m == o || m != nil && o != nil && bytes.Equal(m.body(nil), o.body(nil))
}

// Link returns the link, nil when there is none.
func (i *Image) Link(name string) *Link {
	l, _ := ordered.Get(i.links, name)
	return l
}

// Links goes over them in the order of their names.
func (i *Image) Links() iter.Seq[*Link] { return ordered.Values(i.links) }

// TopicsOf goes over the topics that name a link, deleted and promoted ones too. It looks at every topic.
func (i *Image) TopicsOf(link string) iter.Seq[*Topic] {
	return func(yield func(*Topic) bool) {
		for t := range ordered.Values(i.topics) {
			if t.Mirror != nil && t.Mirror.Link == link && !yield(t) {
				return
			}
		}
	}
}

func isSameLinks(from, to *Image) bool {
	return slices.EqualFunc(slices.Collect(from.Links()), slices.Collect(to.Links()), func(a, b *Link) bool {
		return *a == *b && slices.Equal(slices.Collect(from.Omissions(a.Name)), slices.Collect(to.Omissions(a.Name)))
	})
}

func (a *applier) applyLink(r *Link) error {
	if r.Name == "" {
		return fmt.Errorf("link without a name: %w", errValue)
	}
	a.next.links = ordered.Set(a.next.links, r.Name, r)
	return nil
}

func (a *applier) applyRemoveLink(r *RemoveLink) error {
	if a.next.Link(r.Name) == nil {
		return fmt.Errorf("link %q: %w", r.Name, errUnknown)
	}
	a.dropOmissions(r.Name)
	a.next.links = ordered.Delete(a.next.links, r.Name)
	return nil
}

func (a *applier) applyMirror(r *Mirror) error {
	t := a.edit(r.ID)
	switch {
	case t == nil:
		return fmt.Errorf("topic %s: %w", r.ID, errUnknown)
	case (r.Link != "" || r.IsCopying()) && a.next.Link(r.Link) == nil:
		return fmt.Errorf("link %q: %w", r.Link, errUnknown)
	case r.IsCopying() && t.Mirror != nil && !t.Mirror.IsCopying():
		return fmt.Errorf("topic %s is a mirror again: %w", t.Name, errOrder)
	}
	t.Mirror = r
	return nil
}

// Kind implements Record.
func (*Link) Kind() Kind { return KindLink }

// Kind implements Record.
func (*RemoveLink) Kind() Kind { return KindRemoveLink }

// Kind implements Record.
func (*Mirror) Kind() Kind { return KindMirror }

func (*Link) version() uint8       { return 1 }
func (*RemoveLink) version() uint8 { return 1 }

func (m *Mirror) version() uint8 {
	if m.Since != 0 || m.Return != nil || len(m.Even) > 0 {
		return 2
	}
	return 1
}

func (l *Link) body(dst []byte) []byte {
	dst = bin.AppendString(bin.AppendString(dst, l.Name, true), l.Source, true)
	dst = bin.AppendUvarlong(dst, uint64(l.Throttle))
	dst = bin.AppendString(dst, l.Pattern, true)
	dst = bin.AppendVarlong(dst, int64(l.Since))
	dst = bin.AppendUvarlong(dst, uint64(l.Rounds))
	dst = bin.AppendVarlong(dst, int64(l.RoundAt))
	return bin.AppendUvarint(dst, uint32(l.Listed))
}

func decodeLink(r *bin.Reader) *Link {
	return &Link{Name: text(r, textMax), Source: text(r, textMax), Throttle: natural(r), Pattern: text(r, textMax),
		Since: kafka.Timestamp(r.Varlong()), Rounds: natural(r), RoundAt: kafka.Timestamp(r.Varlong()),
		Listed: int(bounded(r, math.MaxInt32))}
}

func (l *RemoveLink) body(dst []byte) []byte { return bin.AppendString(dst, l.Name, true) }

func (m *Mirror) body(dst []byte) []byte {
	dst = bin.AppendString(bin.AppendUUID(dst, m.ID), m.Link, true)
	dst = bin.AppendUvarint(bin.AppendUUID(dst, m.SourceID), uint32(m.Phase))
	dst = bin.AppendUvarint(dst, uint32(len(m.Ends)))
	for _, end := range m.Ends {
		dst = bin.AppendVarlong(dst, int64(end))
	}
	dst = bin.AppendUvarlong(dst, uint64(m.Skip))
	dst = bin.AppendUvarint(dst, uint32(len(m.Diverged)))
	for _, d := range m.Diverged {
		dst = bin.AppendUvarint(dst, uint32(d.Partition))
		dst = bin.AppendString(bin.AppendVarlong(dst, int64(d.At)), d.Reason, true)
	}
	if dst = bin.AppendBool(dst, m.WasCompacted); m.version() == 1 {
		return dst
	}
	dst = bin.AppendUvarint(m.Return.appendTo(bin.AppendVarlong(dst, int64(m.Since))), uint32(len(m.Even)))
	for _, mark := range m.Even {
		dst = bin.AppendInt64(dst, int64(mark))
	}
	return dst
}

func decodeMirror(version uint8, r *bin.Reader) *Mirror {
	m := &Mirror{ID: kafka.TopicID(r.UUID()), Link: text(r, textMax), SourceID: kafka.TopicID(r.UUID()),
		Phase: MirrorPhase(bounded(r, uint32(Forced)))}
	if r.OK() && m.Phase < Copying {
		r.Fail(errValue)
	}
	for range count(r, math.MaxInt32, 1) {
		m.Ends = append(m.Ends, kafka.Offset(r.Varlong()))
	}
	m.Skip = natural(r)
	for range count(r, math.MaxInt32, 3) {
		m.Diverged = append(m.Diverged, Divergence{Partition: kafka.PartitionIndex(bounded(r, math.MaxInt32)),
			At: kafka.Offset(r.Varlong()), Reason: text(r, textMax)})
	}
	if m.WasCompacted = flag(r); version == 1 {
		return m
	}
	m.Since = kafka.Timestamp(r.Varlong())
	m.Return = decodeReturn(r)
	for range count(r, EvenMax, 8) {
		m.Even = append(m.Even, r.Uint64())
	}
	if r.OK() && m.version() != version {
		r.Fail(errValue)
	}
	return m
}

// String is one line.
func (l *Link) String() string {
	return fmt.Sprintf("link %s to %q throttle %d pattern %q since %d, %d rounds, the last at %d listed %d", l.Name, l.Source,
		l.Throttle, l.Pattern, l.Since, l.Rounds, l.RoundAt, l.Listed)
}

// text is for pictures; empty for most topics.
func (m *Mirror) text() string {
	if m == nil {
		return ""
	}
	return fmt.Sprintf(" %s of %q %s ends %v+%d diverged %v was compacted %t since %d", m.Phase, m.Link, m.SourceID, m.Ends, m.Skip,
		m.Diverged, m.WasCompacted, m.Since) + m.Return.text() + m.evenText()
}
