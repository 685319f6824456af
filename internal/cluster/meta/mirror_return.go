package meta

import (
	"fmt"
	"math"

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
	// Ends are where the returned records were last seen to end at the source; NoOffset where that is not known.
	Ends []kafka.Offset
}

// IsReturning reports whether records are still to be returned, so that none may be removed. m may be nil.
func (m *Mirror) IsReturning() bool {
	return m != nil && m.Return != nil && m.Return.Phase == Returning
}

// IsClosed reports whether the topic takes no writes, because it is going back to its source or has gone. What the source takes
// then is no late write. m may be nil.
func (m *Mirror) IsClosed() bool { return m != nil && m.Return != nil && m.Return.Phase != Reopened }

// SharedEnd is where the source's records end that this topic has, too: End, or beyond it what a way back has written there.
// It is NoOffset where that is not known. m may be nil.
func (m *Mirror) SharedEnd(index kafka.PartitionIndex) kafka.Offset {
	if m == nil || m.Return == nil || int(index) >= len(m.Return.Ends) {
		return m.End(index)
	}
	return max(m.End(index), m.Return.Ends[index])
}

// appendTo takes a nil r, too.
func (r *Return) appendTo(dst []byte) []byte {
	if r == nil {
		return bin.AppendUvarint(dst, 0)
	}
	dst = bin.AppendUvarlong(bin.AppendUvarint(dst, uint32(r.Phase)), uint64(r.Attempt))
	dst = bin.AppendUvarint(bin.AppendUvarlong(dst, uint64(r.Producer)), uint32(len(r.Ends)))
	for _, end := range r.Ends {
		dst = bin.AppendVarlong(dst, int64(end))
	}
	return dst
}

func decodeReturn(r *bin.Reader) *Return {
	phase := ReturnPhase(bounded(r, uint32(Reopened)))
	if phase == 0 {
		return nil
	}
	back := &Return{Phase: phase, Attempt: natural(r), Producer: kafka.ProducerID(natural(r))}
	for range count(r, math.MaxInt32, 1) {
		back.Ends = append(back.Ends, kafka.Offset(r.Varlong()))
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
