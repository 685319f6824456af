package meta

import (
	"fmt"
	"math"
	"slices"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// FailbackPhase is the progress of a promoted topic's failback to its source cluster. The numeric values are stored
// on disk.
type FailbackPhase uint8

// These are the phases of a failback.
const (
	// FailingBack means that the topic rejects writes, and the source may still lack some of its records.
	FailingBack FailbackPhase = 1
	// FailedBack means that the topic rejects writes, and the source has its records and group offsets.
	FailedBack FailbackPhase = 2
	Reopened   FailbackPhase = 3 // Reopened means that the topic accepts writes again. The source may have some of its records.
)

// String returns the name of the phase as shown to users.
func (p FailbackPhase) String() string {
	return [...]string{"", "returning", "returned", "reopened"}[min(p, Reopened)]
}

// Failback is the state of a promoted topic that is being moved back to its source cluster.
type Failback struct {
	Phase FailbackPhase
	// Attempt counts how often the topic was closed for a failback. Commands carry the attempt number, so that a
	// delayed command has no effect.
	Attempt int64
	// Producer is the producer id with which the failback writes to the source cluster. Later attempts use the same
	// id.
	Producer kafka.ProducerID
	// Ends holds the progress by partition index. It covers only the partitions that have been compared with the
	// source.
	Ends []FailbackEnd
}

// FailbackEnd is the end of a partition's failed-back records, as an offset in the source cluster (There) and a
// local offset (Here).
type FailbackEnd struct {
	There kafka.Offset `json:"There"`
	Here  kafka.Offset `json:"Here"`
	// Last is the source offset of the last record that both clusters had, or NoOffset if there was none. Sum is
	// that record's digest.
	Last kafka.Offset `json:"Last"`
	Sum  uint64       `json:"Sum"`
	// IsLost is true if the source cluster was later found to lack the record at offset Last.
	IsLost bool `json:"IsLost"`
}

// GroupMarksMax is the maximum number of groups in Mirror.GroupMarks.
const GroupMarksMax = 256

// IsFailingBack reports whether records still have to be copied back to the source, for the first time or again. No
// record may be deleted meanwhile. m may be nil.
func (m *Mirror) IsFailingBack() bool {
	return m != nil && m.Failback != nil && m.Failback.Phase == FailingBack || m.IsLostAtSource()
}

// IsLostAtSource reports whether the failback completed but the source cluster has since lost some of the topic's
// records. m may be nil.
func (m *Mirror) IsLostAtSource() bool {
	return m.IsClosed() && m.Failback.Phase == FailedBack &&
		slices.ContainsFunc(m.Failback.Ends, func(e FailbackEnd) bool { return e.IsLost })
}

// FailbackEndOf returns the end of the partition's failed-back records, if it is known. m may be nil.
func (m *Mirror) FailbackEndOf(index kafka.PartitionIndex) (_ FailbackEnd, isKnown bool) {
	if m == nil || m.Failback == nil || index < 0 || int(index) >= len(m.Failback.Ends) {
		return FailbackEnd{}, false
	}
	return m.Failback.Ends[index], true
}

// IsClosed reports whether the topic rejects writes because a failback is in progress or complete. New records at
// the source are then expected, and are not reported as RangeLate. m may be nil.
func (m *Mirror) IsClosed() bool {
	return m != nil && m.Failback != nil && m.Failback.Phase != Reopened
}

// SharedEnd returns the source offset up to which this topic also has the source's records: the end at the
// promotion, or the end of the records that a failback wrote. It returns NoOffset if that is unknown. m may be nil.
func (m *Mirror) SharedEnd(index kafka.PartitionIndex) kafka.Offset {
	if e, isKnown := m.FailbackEndOf(index); isKnown && !e.IsLost {
		return max(m.End(index), e.There)
	}
	return m.End(index)
}

// appendTo appends the encoded failback state to dst. r may be nil.
func (r *Failback) appendTo(dst []byte) []byte {
	if r == nil {
		return bin.AppendUvarint(dst, 0)
	}
	dst = bin.AppendUvarlong(bin.AppendUvarint(dst, uint32(r.Phase)), uint64(r.Attempt))
	dst = bin.AppendUvarint(bin.AppendUvarlong(dst, uint64(r.Producer)), uint32(len(r.Ends)))
	for _, e := range r.Ends {
		dst = bin.AppendUvarlong(bin.AppendUvarlong(dst, uint64(e.There)), uint64(e.Here))
		dst = bin.AppendBool(bin.AppendInt64(bin.AppendVarlong(dst, int64(e.Last)), int64(e.Sum)), e.IsLost)
	}
	return dst
}

func decodeFailback(r *bin.Reader) *Failback {
	phase := FailbackPhase(bounded(r, uint32(Reopened)))
	if phase == 0 {
		return nil
	}
	back := &Failback{Phase: phase, Attempt: natural(r), Producer: kafka.ProducerID(natural(r))}
	for range count(r, math.MaxInt32, 12) {
		back.Ends = append(back.Ends, FailbackEnd{There: kafka.Offset(natural(r)), Here: kafka.Offset(natural(r)),
			Last: kafka.Offset(r.Varlong()), Sum: r.Uint64(), IsLost: flag(r)})
	}
	return back
}

// text describes the failback state for text dumps of an image. It is empty if r is nil.
func (r *Failback) text() string {
	if r == nil {
		return ""
	}
	return fmt.Sprintf(" %s in attempt %d by producer %d up to %v", r.Phase, r.Attempt, r.Producer, r.Ends)
}

func (m *Mirror) groupMarksText() string {
	if len(m.GroupMarks) == 0 {
		return ""
	}
	return fmt.Sprintf(" even %x", m.GroupMarks)
}
