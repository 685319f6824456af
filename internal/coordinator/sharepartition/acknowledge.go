package sharepartition

import (
	"iter"
	"math"

	"holdfast/internal/protocol/kafka"
)

// AckType is the type with which a share consumer acknowledges a record. The values are those of the Kafka
// protocol.
type AckType = int8

// The acknowledgement types of KIP-932, and Renew of KIP-1222.
const (
	Gap AckType = iota // Gap means that the consumer found no record at the offset.
	Accept
	Release
	Reject
	Renew
)

// Ack acknowledges the offsets from First to Last, inclusive. Types holds either one type for all offsets or one
// type for each offset.
type Ack struct {
	First, Last kafka.Offset
	Types       []AckType
}

// Malformed describes what is wrong with the acknowledgements for one partition, or returns "" if they are valid.
// `highest` is the highest acknowledgement type that the request may use.
func Malformed(acks []Ack, highest AckType) string {
	before := kafka.Offset(-1)
	for _, a := range acks {
		switch {
		case a.First <= before:
			return "the acknowledged offsets are negative, overlap or do not ascend"
		case a.Last < a.First, a.Last == math.MaxInt64:
			return "a batch of acknowledgements ends before it begins"
		case len(a.Types) != 1 && len(a.Types) != int(a.Last-a.First+1):
			return "a batch of acknowledgements needs one type, or one for each offset"
		}
		for _, v := range a.Types {
			if v < Gap || v > highest {
				return "an acknowledgement has a type that this request cannot have"
			}
		}
		before = a.Last
	}
	return ""
}

// ackRanges iterates over well-formed acknowledgements, and merges adjacent offsets of the same type within an Ack
// into one range.
func ackRanges(acks []Ack) iter.Seq2[Range, AckType] {
	return func(yield func(Range, AckType) bool) {
		for _, a := range acks {
			first := 0
			for i, v := range a.Types {
				r := Range{a.First + kafka.Offset(first), a.First + kafka.Offset(i+1)}
				if i == len(a.Types)-1 {
					r.End = a.Last + 1
				} else if a.Types[i+1] == v {
					continue
				}
				if !yield(r, v) {
					return
				}
				first = i + 1
			}
		}
	}
}

// acknowledge applies all acknowledgements, or none if h does not hold all their locks (ok is false). It returns
// the records that have entered the Archiving state, and whether the change must be stored. `released` is the kind
// of failure that a Release counts as.
func (q *State) acknowledge(h Holder, acks []Ack, l Limits, now kafka.Timestamp, released FailureKind) (archived []Range,
	durable, ok bool) {
	for r, v := range ackRanges(acks) {
		if !q.holds(h, r, v == Gap) {
			return nil, false, false
		}
	}
	for within, v := range ackRanges(acks) {
		durable = durable || v != Renew
		q.edit(within, func(r *run) bool {
			switch v {
			case Accept:
				q.counters.Accepted += int64(r.Len())
				return false
			case Renew:
				r.state, r.until = renewed, max(r.until, now+l.Lock)
			case Release:
				r.fail(released, l, now)
			// Reject, or Gap. Only offsets with records are delivered, so a Gap means that the consumer failed to
			// read the record.
			default:
				r.runStatus = runStatus{state: archiving, count: r.count, cause: Rejected}
			}
			if r.state == archiving {
				archived = append(archived, r.Range)
			}
			return true
		})
	}
	q.changed = q.changed || durable
	return archived, durable, true
}

// CountProcessed returns the number of offsets in well-formed acknowledgements, not counting lock renewals.
func CountProcessed(acks []Ack) (n int) {
	for r, v := range ackRanges(acks) {
		if v != Renew {
			n += r.Len()
		}
	}
	return n
}

// holds reports whether h holds the lock of every offset in the range. If orFinished is true, offsets that are
// already finished are allowed too.
func (q *State) holds(h Holder, within Range, orFinished bool) bool {
	held := 0
	for _, r := range q.runsFrom(within.First) {
		if r.First >= within.End {
			break
		}
		if r.holder != h || !r.isLocked() {
			return false
		}
		held += Range{max(r.First, within.First), min(r.End, within.End)}.Len()
	}
	return held == within.Len() || orFinished && within.End <= q.next
}
