package wire

import (
	"bytes"

	"holdfast/internal/protocol/bin"
)

// ElectionForced is a kind of election that only this program knows, beside Kafka's
// preferred (0) and unclean (1): one replica that the operator names becomes the leader
// of partitions that have none, whatever is lost by it. Apache Kafka refuses the
// number, which is why it is not 1: its brokers skip the tagged field.
const ElectionForced int8 = 100

// ElectionGoOn is another one: the broker that leads the partitions goes on without the records
// that no replica has any more. It is asked itself, and says what is missing.
const ElectionGoOn int8 = 101

// ForcedElectionTag is the tagged field of an ElectLeaders request of version 2 that
// holds a ForcedElection.
const ForcedElectionTag = 10_000

// UndecidedTag is the one that holds ForcedElection.Undecided, if that is set.
const UndecidedTag = 10_001

// IncludeFailingTag is the tag that holds ForcedElection.IncludeFailing, if that is set.
const IncludeFailingTag = 10_002

// MissingTag is the tagged field Missing of the response to an ElectionGoOn.
const MissingTag = 111

// The values of Missing say which kinds of records the response's message describes.
const (
	MissingLocal   int8 = 1 // MissingLocal means that none of them are evicted.
	MissingEvicted int8 = 2 // MissingEvicted means that some of them are evicted.
	// MissingEvictedKept is MissingEvicted if the partition has continued without giving up any evicted record.
	MissingEvictedKept int8 = 3
)

// What an operator chooses for transactions whose markers may be among lost records.
const (
	UndecidedAbort  int8 = 1
	UndecidedCommit int8 = 2
)

// ForcedElection says who shall lead, and why.
type ForcedElection struct {
	Broker       int32
	ValidateOnly bool // say what would be lost, and change nothing
	Reason       string
	Undecided    int8 // 0: nothing is chosen
	// IncludeFailing also gives up evicted records whose objects cannot be read, but are neither missing nor corrupt.
	IncludeFailing bool
}

// Append appends what the tagged field holds.
func (f ForcedElection) Append(dst []byte) []byte {
	return bin.AppendString(bin.AppendBool(bin.AppendInt32(dst, f.Broker), f.ValidateOnly), f.Reason, true)
}

// ForcedElectionOf finds it in the body from which q was decoded, in version 2. It is
// false where there is none that can be read.
func ForcedElectionOf(q *ElectLeadersRequest, body []byte) (f ForcedElection, ok bool) {
	plain := q.Append(nil, 2)
	tags := len(plain) - 1 // its last byte says that there are none
	if len(body) < tags || !bytes.Equal(body[:tags], plain[:tags]) {
		return f, false
	}
	r := bin.NewReader(body[tags:])
	last := int64(-1)
	for n := r.TagCount(); n > 0 && r.OK(); n-- {
		tag, rest := r.OpenTag(last)
		last = tag
		if tag == UndecidedTag { // tags ascend: the rest was read before
			f.Undecided = r.Int8()
			r.CloseTag(rest)
			continue
		}
		if tag == IncludeFailingTag {
			f.IncludeFailing = r.Bool()
			r.CloseTag(rest)
			continue
		}
		if tag != ForcedElectionTag {
			r.SkipTag(rest)
			continue
		}
		f, ok = ForcedElection{Broker: r.Int32(), ValidateOnly: r.Bool(), Reason: r.String(true)}, true
		r.CloseTag(rest)
	}
	return f, ok && r.Done() == nil
}
