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

// Link is the metadata record of a connection to a source cluster from which topics are mirrored. The address and
// credentials are in the brokers' configuration files.
type Link struct {
	Name     string
	Source   string // Source is the source's cluster id, or empty if the source reports none.
	Throttle int64  // Throttle is the number of bytes per second that each broker may copy, or 0 for no limit.
	// Pattern selects the existing and future source topics that a standby link mirrors. It is empty if the link is
	// not a standby.
	Pattern string
	// Since is when the link became a standby or, after a pattern change, when the old pattern's last round began.
	Since kafka.Timestamp
	// Rounds counts the finished synchronization rounds, which either update a standby or read the settings of
	// compacted mirrors. RoundAt is when the last round began, or 0 before the first round with the current
	// pattern. Listed is the number of topics, partitions and groups that the last round omitted.
	Rounds  int64
	RoundAt kafka.Timestamp
	Listed  int

	// The following fields require LevelFailover and are encoded in record version 2.

	// SourcePaused is true if the source had deletion.paused when the link last asked.
	SourcePaused bool
	// FormerPattern is the Pattern that the link had before a forced promotion ended its standby.
	FormerPattern string
}

// RemoveLink is the metadata record that removes a link to a source cluster. No topic may still refer to the link.
type RemoveLink struct{ Name string }

// MirrorPhase says whether a topic that was created as a mirror is still written by its link or has been promoted
// for producers. The numeric values are stored on disk.
type MirrorPhase uint8

// These are the phases of a mirror topic. A promotion is permanent.
const (
	Copying  MirrorPhase = 1
	Standby  MirrorPhase = 2 // Standby is like Copying, but committed group offsets are copied too.
	Promoted MirrorPhase = 3
	Forced   MirrorPhase = 4 // Forced means promoted without the safety checks.
)

// String returns the name of the phase as shown to users.
func (p MirrorPhase) String() string {
	return [...]string{"", "mirror", "standby", "promoted", "forced"}[min(p, Forced)]
}

// Divergence describes a mirror partition that has stopped copying, because the source no longer has the records
// that were copied from it.
type Divergence struct {
	Partition kafka.PartitionIndex `json:"Partition"`
	At        kafka.Offset         `json:"At"` // At is the first offset that is known to differ.
	Reason    string               `json:"Reason"`
}

// Mirror is the metadata record of a topic that was created as a copy of a source cluster's topic. It replaces the
// topic's previous Mirror record.
type Mirror struct {
	ID       kafka.TopicID
	Link     string        // Link is empty if the topic has been detached from its link.
	SourceID kafka.TopicID // SourceID is zero if the source reports no topic id.
	Phase    MirrorPhase
	// Ends holds each partition's end offset at the promotion, or NoOffset if it is unknown. The first locally
	// produced record comes Skip offsets after that end.
	Ends     []kafka.Offset
	Skip     int64
	Diverged []Divergence // Diverged is sorted by partition. After a restore, it marks an incomplete copy; see IsPartial.
	// WasCompacted is true if the source topic was compacted earlier but is not now. The mirror may still have
	// missed a tombstone.
	WasCompacted bool

	// The following fields require LevelCutover and are encoded in record version 2.

	// Since is when the mirror was created or, once promoted, when it was promoted. It is 0 if unknown.
	Since kafka.Timestamp
	// Failback is the state of the topic's failback to the source cluster, or nil if none was started.
	Failback *Failback
	// GroupMarks has a hash of the name and local committed offsets of each group that was not ahead at the source
	// when other topics failed back. While a group's hash still matches, a higher offset at the source means that
	// the group has continued consuming there.
	GroupMarks []uint64
}

// IsCopying reports whether the topic is still a read-only mirror to which only the link writes. m may be nil.
func (m *Mirror) IsCopying() bool { return m != nil && m.Phase <= Standby }

// IsStandby reports whether the topic is a mirror whose committed group offsets are also copied from the source. m
// may be nil.
func (m *Mirror) IsStandby() bool { return m != nil && m.Phase == Standby }

// End returns the partition's end offset at the promotion, or NoOffset if it is unknown. m may be nil.
func (m *Mirror) End(index kafka.PartitionIndex) kafka.Offset {
	if m == nil || int(index) >= len(m.Ends) {
		return kafka.NoOffset
	}
	return m.Ends[index]
}

// FirstOwn returns the lowest offset that a producer's record may get in a partition of a promoted mirror. m may be
// nil.
func (m *Mirror) FirstOwn(index kafka.PartitionIndex) kafka.Offset {
	if end := m.End(index); end != kafka.NoOffset {
		return end.Add(m.Skip)
	}
	return 0
}

// DivergenceOf returns where the partition diverged from the source. The second result is false if it has not
// diverged.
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

// Link returns the named link to a source cluster, or nil if there is none.
func (i *Image) Link(name string) *Link {
	l, _ := ordered.Get(i.links, name)
	return l
}

// Links iterates over all links to mirror sources, sorted by name.
func (i *Image) Links() iter.Seq[*Link] { return ordered.Values(i.links) }

// TopicsOf iterates over the topics that refer to the link, including deleted and promoted topics. It scans all
// topics.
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

func (l *Link) version() uint8 {
	if l.SourcePaused || l.FormerPattern != "" {
		return 2
	}
	return 1
}

func (*RemoveLink) version() uint8 { return 1 }

func (m *Mirror) version() uint8 {
	if m.Since != 0 || m.Failback != nil || len(m.GroupMarks) > 0 {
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
	dst = bin.AppendUvarint(dst, uint32(l.Listed))
	if l.version() == 1 {
		return dst
	}
	return bin.AppendString(bin.AppendBool(dst, l.SourcePaused), l.FormerPattern, true)
}

func decodeLink(version uint8, r *bin.Reader) *Link {
	l := &Link{Name: text(r, textMax), Source: text(r, textMax), Throttle: natural(r), Pattern: text(r, textMax),
		Since: kafka.Timestamp(r.Varlong()), Rounds: natural(r), RoundAt: kafka.Timestamp(r.Varlong()),
		Listed: int(bounded(r, math.MaxInt32))}
	if version > 1 {
		l.SourcePaused, l.FormerPattern = flag(r), text(r, textMax)
	}
	if r.OK() && l.version() != version {
		r.Fail(errValue)
	}
	return l
}

func (l *RemoveLink) body(dst []byte) []byte { return bin.AppendString(dst, l.Name, true) }

func decodeRemoveLink(_ uint8, r *bin.Reader) *RemoveLink {
	return &RemoveLink{Name: text(r, textMax)}
}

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
	dst = bin.AppendUvarint(m.Failback.appendTo(bin.AppendVarlong(dst, int64(m.Since))), uint32(len(m.GroupMarks)))
	for _, mark := range m.GroupMarks {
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
	m.Failback = decodeFailback(r)
	for range count(r, GroupMarksMax, 8) {
		m.GroupMarks = append(m.GroupMarks, r.Uint64())
	}
	if r.OK() && m.version() != version {
		r.Fail(errValue)
	}
	return m
}

// String describes the link on one line.
func (l *Link) String() string {
	line := fmt.Sprintf("link %s to %q throttle %d pattern %q since %d, %d rounds, the last at %d listed %d", l.Name, l.Source,
		l.Throttle, l.Pattern, l.Since, l.Rounds, l.RoundAt, l.Listed)
	if l.version() > 1 {
		line += fmt.Sprintf(", source paused %t, former pattern %q", l.SourcePaused, l.FormerPattern)
	}
	return line
}

// text describes the mirror state for text dumps of an image. It is empty if m is nil, as for most topics.
func (m *Mirror) text() string {
	if m == nil {
		return ""
	}
	return fmt.Sprintf(" %s of %q %s ends %v+%d diverged %v was compacted %t since %d", m.Phase, m.Link, m.SourceID, m.Ends, m.Skip,
		m.Diverged, m.WasCompacted, m.Since) + m.Failback.text() + m.groupMarksText()
}
