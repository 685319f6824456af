package queue

import (
	"iter"
	"math"

	"holdfast/internal/protocol/kafka"
)

// Verdict is what a worker says about a record. The numbers are the protocol's.
type Verdict = int8

// The verdicts.
const (
	Gap Verdict = iota // the worker has found no record there
	Accept
	Release
	Reject
	Renew
)

// Ack acknowledges the offsets First to Last with one verdict for all, or with one for each.
type Ack struct {
	First, Last kafka.Offset
	Verdicts    []Verdict
}

// Malformed says what is wrong with the acknowledgements for one partition, if anything. highest is the highest verdict that
// the request may have.
func Malformed(acks []Ack, highest Verdict) string {
	before := kafka.Offset(-1)
	for _, a := range acks {
		switch {
		case a.First <= before:
			return "the acknowledged offsets are negative, overlap or do not ascend"
		case a.Last < a.First, a.Last == math.MaxInt64:
			return "a batch of acknowledgements ends before it begins"
		case len(a.Verdicts) != 1 && len(a.Verdicts) != int(a.Last-a.First+1):
			return "a batch of acknowledgements needs one type, or one for each offset"
		}
		for _, v := range a.Verdicts {
			if v < Gap || v > highest {
				return "an acknowledgement has a type that this request cannot have"
			}
		}
		before = a.Last
	}
	return ""
}

// verdicts goes over well-formed acknowledgements, with neighbours of one verdict together.
func verdicts(acks []Ack) iter.Seq2[Range, Verdict] {
	return func(yield func(Range, Verdict) bool) {
		for _, a := range acks {
			first := 0
			for i, v := range a.Verdicts {
				r := Range{a.First + kafka.Offset(first), a.First + kafka.Offset(i+1)}
				if i == len(a.Verdicts)-1 {
					r.End = a.Last + 1
				} else if a.Verdicts[i+1] == v {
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

// acknowledge applies all acknowledgements, or none. It returns the records that are archiving because of them, and whether any
// has to be stored. released is the blame of those that are released.
func (q *Queue) acknowledge(h Holder, acks []Ack, l Limits, now kafka.Timestamp, released Blame) (doomed []Range, durable, ok bool) {
	for r, v := range verdicts(acks) {
		if !q.holds(h, r, v == Gap) {
			return nil, false, false
		}
	}
	for within, v := range verdicts(acks) {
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
			default: // also a gap: only records are delivered, so the worker has failed to read this one
				r.fate = fate{state: archiving, count: r.count, cause: Rejected}
			}
			if r.state == archiving {
				doomed = append(doomed, r.Range)
			}
			return true
		})
	}
	q.changed = q.changed || durable
	return doomed, durable, true
}

// Answered counts the offsets of well-formed acknowledgements that a worker is done with.
func Answered(acks []Ack) (n int) {
	for r, v := range verdicts(acks) {
		if v != Renew {
			n += r.Len()
		}
	}
	return n
}

// holds reports whether a holder has the lock of every offset in a range; with orFinished, of each that is not finished.
func (q *Queue) holds(h Holder, within Range, orFinished bool) bool {
	held := 0
	for _, r := range q.from(within.First) {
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
