package queue

import (
	"errors"
	"fmt"
	"math"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// Stored is the whole state of a share-partition as it outlives its leader.
type Stored struct {
	// Epoch is a leader epoch of the partition. All offsets below Next were in the log when it ended.
	Epoch kafka.LeaderEpoch
	Next  kafka.Offset
	Counters
	// Unfinished are in order, and below Next. Their Count is of the deliveries that have failed.
	Unfinished []Delivery
}

// Start is the lowest unfinished offset.
func (s *Stored) Start() kafka.Offset {
	if len(s.Unfinished) > 0 {
		return s.Unfinished[0].First
	}
	return s.Next
}

// Restore makes the queue of a stored state. epochEnd is where the state's epoch ends in the log now. What lies beyond was lost,
// and the records that have those offsets today were never delivered.
func Restore(s Stored, epochEnd kafka.Offset) *Queue {
	q := &Queue{next: min(s.Next, epochEnd), counters: s.Counters, changed: epochEnd < s.Next}
	for _, d := range s.Unfinished {
		if r := (Range{d.First, min(d.End, q.next)}); r.Len() > 0 {
			q.runs = append(q.runs, run{r, fate{count: d.Count}})
			q.unfinished += r.Len()
		}
	}
	return q
}

func (q *Queue) stored(epoch kafka.LeaderEpoch) Stored {
	s := Stored{Epoch: epoch, Next: q.next, Counters: q.counters}
	for i := range q.runs {
		r := q.runs[i]
		if r.state != available {
			r.forgive()
		}
		s.Unfinished = Append(s.Unfinished, Delivery{r.Range, r.count})
	}
	return s
}

const storedVersion = 0

// Encode writes the state as varints. Each run is told by its distance from the end of the one before, its length and its count.
func (s *Stored) Encode() []byte {
	dst := append(make([]byte, 0, 32+5*len(s.Unfinished)), storedVersion)
	dst = bin.AppendVarint(dst, int32(s.Epoch))
	for _, n := range [...]int64{int64(s.Next), s.Accepted, s.DeadLetters, s.GivenUp, s.Expired, int64(len(s.Unfinished))} {
		dst = bin.AppendUvarlong(dst, uint64(n))
	}
	var at kafka.Offset
	for _, d := range s.Unfinished {
		dst = bin.AppendUvarlong(dst, uint64(d.First-at))
		dst = bin.AppendUvarlong(dst, uint64(d.Len()))
		dst = bin.AppendUvarlong(dst, uint64(d.Count))
		at = d.End
	}
	return dst
}

var errImpossible = errors.New("it has a number that no state can have")

// Decode reads what Encode has written. A newer version is an error: to skip it would start the queue anew.
func Decode(b []byte) (Stored, error) {
	r := bin.NewReader(b)
	if version := r.Int8(); r.OK() && version != storedVersion {
		return Stored{}, fmt.Errorf("the state of a share-partition has version %d, which only a newer broker reads", version)
	}
	upTo := func(most int64) int64 {
		n := r.Uvarlong()
		if n > uint64(most) {
			r.Fail(errImpossible)
			return 0
		}
		return int64(n)
	}
	s := Stored{Epoch: kafka.LeaderEpoch(r.Varint()), Next: kafka.Offset(upTo(math.MaxInt64))}
	s.Counters = Counters{upTo(math.MaxInt64), upTo(math.MaxInt64), upTo(math.MaxInt64), upTo(math.MaxInt64)}
	at, room := kafka.Offset(0), int64(InFlightMax)
	for n := upTo(InFlightMax); n > 0 && r.OK(); n-- {
		first := at + kafka.Offset(upTo(int64(s.Next-at)))
		length := upTo(min(room, int64(s.Next-first)))
		if length == 0 {
			r.Fail(errImpossible)
		}
		at, room = first+kafka.Offset(length), room-length
		s.Unfinished = append(s.Unfinished, Delivery{Range{first, at}, int16(upTo(math.MaxInt16 - 1))})
	}
	if err := r.Done(); err != nil {
		return Stored{}, fmt.Errorf("the state of a share-partition is damaged: %w", err)
	}
	return s, nil
}
