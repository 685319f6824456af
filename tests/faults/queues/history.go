package queues

import (
	"cmp"
	"fmt"
	"slices"
)

// RecordID identifies a record of the topic by partition and offset.
type RecordID struct {
	Partition int32
	Offset    int64
}

// The share group acknowledge types that finish a record.
const (
	accept = 1
	reject = 3
)

// Exchange is the part of one share request and its response that concerns one partition. Its times are ticks of a
// logical clock that all connections share.
type Exchange struct {
	Broker         string
	Partition      int32
	Sent, Answered int64 // Answered is 0 if no response arrived.
	Accepts        []int64
	Rejects        []int64
	Confirmed      bool // Confirmed is true if the broker has confirmed Accepts and Rejects.
	Refused        bool // Refused is true if Accepts and Rejects are known to have had no effect.
	Delivered      []int64
}

// Counts holds the share group's own counters, summed over all partitions.
type Counts struct{ Unfinished, Accepted, DeadLetters, GivenUp, Expired int64 }

// History holds everything that was produced, delivered and acknowledged in one test run.
type History struct {
	// Records holds the values of the produced records, by their acknowledged partition and offset.
	Records   map[RecordID]string
	Exchanges []*Exchange
	// DeadLetters holds the values of the dead letters, by the original partition and offset in their headers.
	DeadLetters map[RecordID]string
	Counts      Counts
}

// Verdict is the result of checking a History. Unaccounted, Again and Other list the violations, and are empty if
// the guarantees have held.
type Verdict struct {
	Unaccounted, Again, Other []string

	// These count records. A record is Confirmed if a broker has confirmed its acceptance. Otherwise it is
	// DeadLettered if it has a dead letter, or else Unconfirmed if its acceptance was sent but neither confirmed
	// nor refused.
	Confirmed, Unconfirmed, DeadLettered int64
	Deliveries, ByDeposed                int64
}

// recordOutcome tracks the acknowledgements of one record.
type recordOutcome struct {
	accepted                  *Exchange // accepted is the first exchange that confirmed the record's acceptance.
	mayBeAccepted, isRejected bool
}

// Judge checks the history against the share group guarantees that the package comment lists.
func (h *History) Judge() (v Verdict) {
	exchanges := slices.SortedFunc(slices.Values(h.Exchanges), func(a, b *Exchange) int { return cmp.Compare(a.Answered, b.Answered) })
	outcomes := make(map[RecordID]recordOutcome, len(h.Records))
	for i, x := range exchanges {
		v.delivered(x, exchanges[i+1:], outcomes)
		v.acknowledged(x, outcomes)
	}
	for at, value := range h.Records {
		letter, isLettered := h.DeadLetters[at]
		switch f := outcomes[at]; {
		case isLettered && letter != value:
			v.Unaccounted = append(v.Unaccounted, fmt.Sprintf("%+v is %q, and its dead letter %q", at, value, letter))
		case f.isRejected && !isLettered:
			v.Unaccounted = append(v.Unaccounted, fmt.Sprintf("%+v is confirmed as rejected, and has no dead letter", at))
		case f.accepted != nil:
			v.Confirmed++
		case isLettered:
			v.DeadLettered++
		case f.mayBeAccepted:
			v.Unconfirmed++
		default:
			v.Unaccounted = append(v.Unaccounted, fmt.Sprintf("%+v is not accepted, and has no dead letter", at))
		}
	}
	if c := h.Counts; c.Unfinished+c.GivenUp+c.Expired != 0 || c.Accepted+c.DeadLetters != int64(len(h.Records)) ||
		c.Accepted < v.Confirmed || c.DeadLetters > v.DeadLettered {
		v.Other = append(v.Other, fmt.Sprintf("of %d jobs %d are confirmed as accepted and %d others have a letter; the group shows %+v",
			len(h.Records), v.Confirmed, v.DeadLettered, c))
	}
	return v
}

func (v *Verdict) delivered(x *Exchange, later []*Exchange, outcomes map[RecordID]recordOutcome) {
	for _, offset := range x.Delivered {
		at := RecordID{x.Partition, offset}
		v.Deliveries++
		switch accepted := outcomes[at].accepted; {
		case accepted == nil || x.Sent < accepted.Answered:
		case x.Broker != accepted.Broker && x.isDeposed(later):
			v.ByDeposed++
		default:
			v.Again = append(v.Again, fmt.Sprintf("%s delivers %+v after %s has confirmed its acceptance", x.Broker, at, accepted.Broker))
		}
	}
}

// isDeposed reports whether x was served by a deposed leader: the partition's next confirmed acknowledgement came
// from a different broker.
func (x *Exchange) isDeposed(later []*Exchange) bool {
	next := slices.IndexFunc(later, func(y *Exchange) bool { return y.Partition == x.Partition && y.Confirmed && y.Sent > x.Answered })
	return next >= 0 && later[next].Broker != x.Broker
}

func (v *Verdict) acknowledged(x *Exchange, outcomes map[RecordID]recordOutcome) {
	for _, offset := range x.Accepts {
		at := RecordID{x.Partition, offset}
		f := outcomes[at]
		if x.Confirmed && f.accepted != nil {
			v.Again = append(v.Again, fmt.Sprintf("%+v is confirmed as accepted by %s, and again by %s", at, f.accepted.Broker, x.Broker))
		} else if x.Confirmed {
			f.accepted = x
		}
		f.mayBeAccepted = f.mayBeAccepted || !x.Refused
		outcomes[at] = f
	}
	for _, offset := range x.Rejects {
		at := RecordID{x.Partition, offset}
		f := outcomes[at]
		f.isRejected = f.isRejected || x.Confirmed
		outcomes[at] = f
	}
}
