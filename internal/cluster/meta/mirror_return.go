package meta

import (
	"fmt"
	"math"
	"slices"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// ReturnPhase says how far a promoted topic has come on its way back to the source. The numbers are on disk.
type ReturnPhase uint8

// The phases of a way back.
const (
	Returning ReturnPhase = 1 // closed here, and the source may lack some of its records
	Returned  ReturnPhase = 2 // closed here, and the source has its records and groups
	Reopened  ReturnPhase = 3 // open again; the source may have some of its records
)

// String is the word that users see.
func (p ReturnPhase) String() string {
	return [...]string{"", "returning", "returned", "reopened"}[min(p, Reopened)]
}

// Return is the way back of a promoted topic.
type Return struct {
	Phase ReturnPhase
	// Attempt counts how often the topic was closed. An order names it, so that a late one changes nothing.
	Attempt int64
	// Producer is the source's producer id with which every run writes there, also in later attempts.
	Producer kafka.ProducerID
	// Ends are those of the first partitions, as far as a run has compared them.
	Ends []ReturnedEnd
}

// ReturnedEnd is where the returned records of a partition end, at the source and here.
type ReturnedEnd struct {
	There, Here kafka.Offset
	// Last is the source's offset of the last record that both sides had, and Sum its digest; NoOffset: there was none.
	Last kafka.Offset
	Sum  uint64
	// IsLost: the source was found to lack that record since.
	IsLost bool
}

// EvenMax is how many groups Mirror.Even tells of.
const EvenMax = 256

// IsReturning reports whether records are still to be returned, or again, so that none may be removed. m may be nil.
func (m *Mirror) IsReturning() bool {
	return m != nil && m.Return != nil && m.Return.Phase == Returning || m.IsLostAtSource()
}

// IsLostAtSource reports whether the topic has gone back, and the source has lost records of it since. m may be nil.
func (m *Mirror) IsLostAtSource() bool {
	return m.IsClosed() && m.Return.Phase == Returned && slices.ContainsFunc(m.Return.Ends, func(e ReturnedEnd) bool { return e.IsLost })
}

// ReturnedEndOf is that of a partition, if it is known. m may be nil.
func (m *Mirror) ReturnedEndOf(index kafka.PartitionIndex) (_ ReturnedEnd, isKnown bool) {
	if m == nil || m.Return == nil || index < 0 || int(index) >= len(m.Return.Ends) {
		return ReturnedEnd{}, false
	}
	return m.Return.Ends[index], true
}

// IsClosed reports whether the topic takes no writes, because it is going back to its source or has gone. What the source takes
// then is no late write. m may be nil.
func (m *Mirror) IsClosed() bool { return m != nil && m.Return != nil && m.Return.Phase != Reopened }

// SharedEnd is where the source's records end that this topic has, too: End, or beyond it what a way back has written there.
// It is NoOffset where that is not known. m may be nil.
func (m *Mirror) SharedEnd(index kafka.PartitionIndex) kafka.Offset {
	if e, isKnown := m.ReturnedEndOf(index); isKnown && !e.IsLost {
		return max(m.End(index), e.There)
	}
	return m.End(index)
}

// appendTo takes a nil r, too.
func (r *Return) appendTo(dst []byte) []byte {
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

func decodeReturn(r *bin.Reader) *Return {
	phase := ReturnPhase(bounded(r, uint32(Reopened)))
	if phase == 0 {
		return nil
	}
	back := &Return{Phase: phase, Attempt: natural(r), Producer: kafka.ProducerID(natural(r))}
	for range count(r, math.MaxInt32, 12) {
		back.Ends = append(back.Ends, ReturnedEnd{There: kafka.Offset(natural(r)), Here: kafka.Offset(natural(r)),
			Last: kafka.Offset(r.Varlong()), Sum: r.Uint64(), IsLost: flag(r)})
	}
	return back
}

// text is for pictures; empty for a nil r.
func (r *Return) text() string {
	if r == nil {
		return ""
	}
	return fmt.Sprintf(" %s in attempt %d by producer %d up to %v", r.Phase, r.Attempt, r.Producer, r.Ends)
}

func (m *Mirror) evenText() string {
	if len(m.Even) == 0 {
		return ""
	}
	return fmt.Sprintf(" even %x", m.Even)
}
