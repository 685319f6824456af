package queues

import (
	"cmp"
	"fmt"
	"slices"
)

// Place is where a job is in its topic.
type Place struct {
	Partition int32
	Offset    int64
}

// The acknowledge types of the protocol that finish a job.
const (
	accept = 1
	reject = 3
)

// Exchange is what one request and its answer say about one partition. Its times are ticks of one counter.
type Exchange struct {
	Broker         string
	Partition      int32
	Sent, Answered int64 // 0: there was no answer
	Accepts        []int64
	Rejects        []int64
	Confirmed      bool // those two
	Refused        bool // they have had no effect
	Delivered      []int64
}

// Counts are what the group shows of all its partitions.
type Counts struct{ Unfinished, Accepted, DeadLetters, GivenUp, Expired int64 }

// History is a whole run.
type History struct {
	Jobs      map[Place]string // by where their producer was told that they are
	Exchanges []*Exchange
	Letters   map[Place]string // by the place that their headers name
	Counts    Counts
}

// Verdict is what the judge has found. Its first three lists are empty if the promise has held.
type Verdict struct {
	Unaccounted, Again, Other []string

	Confirmed, Unconfirmed, Lettered int64 // jobs; Unconfirmed: the answer to their acceptance was lost
	Deliveries, ByDeposed            int64
}

// fate is what has become of one job.
type fate struct {
	accepted              *Exchange // the first that confirmed it
	isClaimed, isRejected bool
}

// Judge holds a history against the promise.
func (h *History) Judge() (v Verdict) {
	exchanges := slices.SortedFunc(slices.Values(h.Exchanges), func(a, b *Exchange) int { return cmp.Compare(a.Answered, b.Answered) })
	fates := make(map[Place]fate, len(h.Jobs))
	for i, x := range exchanges {
		v.delivered(x, exchanges[i+1:], fates)
		v.acknowledged(x, fates)
	}
	for at, value := range h.Jobs {
		letter, isLettered := h.Letters[at]
		switch f := fates[at]; {
		case isLettered && letter != value:
			v.Unaccounted = append(v.Unaccounted, fmt.Sprintf("%+v is %q, and its dead letter %q", at, value, letter))
		case f.isRejected && !isLettered:
			v.Unaccounted = append(v.Unaccounted, fmt.Sprintf("%+v is confirmed as rejected, and has no dead letter", at))
		case f.accepted != nil:
			v.Confirmed++
		case isLettered:
			v.Lettered++
		case f.isClaimed:
			v.Unconfirmed++
		default:
			v.Unaccounted = append(v.Unaccounted, fmt.Sprintf("%+v is not accepted, and has no dead letter", at))
		}
	}
	if c := h.Counts; c.Unfinished+c.GivenUp+c.Expired != 0 || c.Accepted+c.DeadLetters != int64(len(h.Jobs)) ||
		c.Accepted < v.Confirmed || c.DeadLetters > v.Lettered {
		v.Other = append(v.Other, fmt.Sprintf("of %d jobs %d are confirmed as accepted and %d others have a dead letter; the group shows %+v",
			len(h.Jobs), v.Confirmed, v.Lettered, c))
	}
	return v
}

func (v *Verdict) delivered(x *Exchange, later []*Exchange, fates map[Place]fate) {
	for _, offset := range x.Delivered {
		at := Place{x.Partition, offset}
		v.Deliveries++
		switch accepted := fates[at].accepted; {
		case accepted == nil || x.Sent < accepted.Answered:
		case x.Broker != accepted.Broker && x.isDeposed(later):
			v.ByDeposed++
		default:
			v.Again = append(v.Again, fmt.Sprintf("%s delivers %+v after %s has confirmed its acceptance", x.Broker, at, accepted.Broker))
		}
	}
}

// isDeposed reports whether the next acknowledgements that count are confirmed by another broker.
func (x *Exchange) isDeposed(later []*Exchange) bool {
	next := slices.IndexFunc(later, func(y *Exchange) bool { return y.Partition == x.Partition && y.Confirmed && y.Sent > x.Answered })
	return next >= 0 && later[next].Broker != x.Broker
}

func (v *Verdict) acknowledged(x *Exchange, fates map[Place]fate) {
	for _, offset := range x.Accepts {
		at := Place{x.Partition, offset}
		f := fates[at]
		if x.Confirmed && f.accepted != nil {
			v.Again = append(v.Again, fmt.Sprintf("%+v is confirmed as accepted by %s, and again by %s", at, f.accepted.Broker, x.Broker))
		} else if x.Confirmed {
			f.accepted = x
		}
		f.isClaimed = f.isClaimed || !x.Refused
		fates[at] = f
	}
	for _, offset := range x.Rejects {
		at := Place{x.Partition, offset}
		f := fates[at]
		f.isRejected = f.isRejected || x.Confirmed
		fates[at] = f
	}
}
