// Package salvage decides which of the records that a source took after a promotion are appended here. It is pure.
//
// # Invariants
//
//  1. Records are saved in their order, and one that is here already is not saved again.
//  2. In a compacted topic, a key that a client has written or deleted here since the promotion is not touched. Clocks of
//     two sites cannot tell which write was meant to be the last. What a way back has returned is older than any late record.
package salvage

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/copying/convert"
	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Header marks a saved record. Its value is the partition and the offset at the source, such as orders-2@2000.
const Header = "__mirror.saved.from"

// placeHeader comes before it in a compacted topic, with Target.Rewinds and the record's offset here, such as 0@2417. A client
// that writes a record back with its headers gets another offset.
const placeHeader = "__mirror.saved.as"

const (
	// pieceBytes is how much of the records a Piece holds, and one batch more.
	pieceBytes = 8 << 20
	// recordBytes is what a record takes in memory besides its key, value and headers.
	recordBytes = 150
	batchBytes  = 256 << 10
)

// Target is the partition here.
type Target struct {
	Partition  kafka.TopicPartition
	Promoted   kafka.Offset // records from here on are those of its own clients
	IsKeyed    bool         // it is compacted
	Rewinds    int64        // see meta.LossRanges
	KeepsTimes bool         // a saved record has its own timestamp
	// Returner is the producer with which a way back has written records of this partition to the source; nil: none has.
	// A source that returns with an older disk gives that id to others, so it only tells which records to look for here.
	Returner *kafka.ProducerID
	Returned kafka.Offset // the records here below it have gone back
}

// Piece is the first late records of a range.
type Piece struct {
	Target
	From, To kafka.Offset // at the source
	// Saved counts the records that were appended, and Present those that were here already.
	Saved, Present int
	// Superseded are the offsets of records whose keys have a newer state here.
	Superseded []kafka.Offset

	records []late
	byKey   map[string][]int
	bySum   map[uint64][]int // those of the Returner
	next    int              // the first that no batch has taken
}

type late struct {
	record.Record
	isDue, isOfReturner bool
}

// NewPiece takes the committed records of an answer in [from, to). Its To is from if no batch has arrived.
func NewPiece(t Target, f source.Fetched, from, to kafka.Offset) (*Piece, *source.Error) {
	p, size := &Piece{Target: t, From: from, byKey: map[string][]int{}, bySum: map[uint64][]int{}}, 0
	returned := t.returnedIn(f)
	var err *source.Error
	p.To, err = convert.EachRecord(f, from, to, func(r record.Record) (more bool) {
		for len(returned) > 0 && returned[0].End() <= r.Offset {
			returned = returned[1:]
		}
		isOfReturner := len(returned) > 0 && returned[0].BaseOffset <= r.Offset
		if isOfReturner {
			sum := convert.SumOf(r)
			p.bySum[sum] = append(p.bySum[sum], len(p.records))
		}
		r.Headers = slices.Clone(r.Headers)
		if t.IsKeyed {
			p.byKey[string(r.Key)] = append(p.byKey[string(r.Key)], len(p.records))
		}
		p.records, size = append(p.records, late{r, true, isOfReturner}), size+recordBytes+len(r.Key)+len(r.Value)
		for _, h := range r.Headers {
			size += len(h.Key) + len(h.Value)
		}
		return size < pieceBytes
	})
	return p, err
}

// returnedIn are the batches that may have come from here. One that cannot be read ends the piece, too.
func (t Target) returnedIn(f source.Fetched) (list []record.Header) {
	for b, err := range convert.EachBatch(f) {
		if err == nil && t.Returner != nil && b.ProducerID == *t.Returner {
			list = append(list, b.Header)
		}
	}
	return list
}

func (p *Piece) mark(at kafka.Offset) string {
	return p.Partition.String() + "@" + strconv.FormatInt(int64(at), 10)
}

// savedFrom is the source's offset of a record here that was saved into this partition, or NoOffset.
func (p *Piece) savedFrom(r record.Record) kafka.Offset {
	if len(r.Headers) == 0 || r.Headers[len(r.Headers)-1].Key != Header {
		return kafka.NoOffset
	}
	if rewinds, isSaved := rewindsOf(r); p.IsKeyed && (!isSaved || rewinds != p.Rewinds && !p.KeepsTimes) {
		return kafka.NoOffset
	}
	mark := string(r.Headers[len(r.Headers)-1].Value)
	_, digits, _ := strings.Cut(mark, "@")
	at, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || at < 0 || mark != p.mark(kafka.Offset(at)) {
		return kafka.NoOffset
	}
	return kafka.Offset(at)
}

// rewindsOf is the Target.Rewinds with which a record here was saved into a compacted topic.
func rewindsOf(r record.Record) (rewinds int64, isSaved bool) {
	if len(r.Headers) < 2 || r.Headers[len(r.Headers)-2].Key != placeHeader {
		return 0, false
	}
	place := string(r.Headers[len(r.Headers)-2].Value)
	digits, _, _ := strings.Cut(place, "@")
	rewinds, err := strconv.ParseInt(digits, 10, 64)
	return rewinds, err == nil && place == placeOf(rewinds, r.Offset)
}

func placeOf(rewinds int64, at kafka.Offset) string { return fmt.Sprintf("%d@%d", rewinds, at) }

// twin is the late record that is the same as one here; nil: there is none.
func (p *Piece) twin(r record.Record) *late {
	if x := p.original(r); x != nil {
		return x
	}
	return p.returnedCopy(r)
}

// returnedCopy is the first due record that a way back has made of one here. It has no higher offset.
func (p *Piece) returnedCopy(r record.Record) *late {
	if len(p.bySum) == 0 {
		return nil
	}
	sum := convert.SumOf(r)
	for alike := p.bySum[sum]; len(alike) > 0; alike = p.bySum[sum] {
		switch x := &p.records[alike[0]]; {
		case !x.isDue:
			p.bySum[sum] = alike[1:]
		case x.Offset <= r.Offset:
			return x
		default:
			return nil
		}
	}
	return nil
}

// SeeksReturned reports whether records are due that a way back may have written. They can be at any higher offset here.
func (p *Piece) SeeksReturned() bool {
	return slices.ContainsFunc(p.records, func(x late) bool { return x.isDue && x.isOfReturner })
}

// original is the late record that one here is a copy of, by the link or by an earlier saving.
func (p *Piece) original(r record.Record) *late {
	at := p.savedFrom(r)
	isCopied := at == kafka.NoOffset
	if isCopied {
		at = r.Offset
	}
	i, found := slices.BinarySearchFunc(p.records, at, func(x late, at kafka.Offset) int { return int(x.Offset - at) })
	if !found {
		return nil
	}
	x := &p.records[i]
	isAlike := bytes.Equal(x.Key, r.Key) && bytes.Equal(x.Value, r.Value) && (x.Value == nil) == (r.Value == nil)
	if !isAlike || (isCopied || p.KeepsTimes) && x.Timestamp != r.Timestamp {
		return nil
	}
	return x
}

// supersedes reports whether a record here is newer than a late one of its key.
func (p *Piece) supersedes(r record.Record, x late) bool {
	if rewinds, isSaved := rewindsOf(r); isSaved && rewinds < p.Rewinds { // the source took it before all that it has now
		return false
	}
	if at := p.savedFrom(r); at != kafka.NoOffset {
		return at > x.Offset
	}
	if p.Promoted <= r.Offset && r.Offset < p.Returned { // but x may have gone back before it, and be compacted away here
		return x.isOfReturner && r.Timestamp >= x.Timestamp
	}
	return r.Offset >= p.Promoted || r.Timestamp >= x.Timestamp // below the promotion: one that the source has lost
}

// Concerns reports whether a record here could change what is due.
func (p *Piece) Concerns(r record.Record) bool {
	x := p.twin(r)
	return x != nil && x.isDue || slices.ContainsFunc(p.byKey[string(r.Key)], func(i int) bool { return p.records[i].isDue })
}

// See takes a committed record of the partition here.
func (p *Piece) See(r record.Record) {
	twin := p.twin(r)
	if twin != nil && twin.isDue {
		twin.isDue = false
		p.Present++
	}
	for _, i := range p.byKey[string(r.Key)] {
		x := &p.records[i]
		if x.isDue && (twin != nil && x.Offset < twin.Offset || twin == nil && p.supersedes(r, *x)) {
			x.isDue = false
			p.Superseded = append(p.Superseded, x.Offset)
		}
	}
}

// Last is the offset behind its last record, with that record's sum; 0: it has none.
func (p *Piece) Last() (end kafka.Offset, sum uint64) {
	if len(p.records) == 0 {
		return 0, 0
	}
	last := p.records[len(p.records)-1].Record
	return last.Offset + 1, convert.SumOf(last)
}

// HasDue reports whether records are left to append.
func (p *Piece) HasDue() bool {
	return slices.ContainsFunc(p.records[p.next:], func(x late) bool { return x.isDue })
}

// Batch has the next records that are due, or is nil. In a compacted topic it has to get the offset at. Once it is in the
// log, call appended.
func (p *Piece) Batch(at kafka.Offset) (batch []byte, appended func(), _ error) {
	b, end := record.NewBuilder(record.Options{}), p.next
	for ; end < len(p.records) && b.Size() < batchBytes; end++ {
		x := p.records[end]
		if !x.isDue {
			continue
		}
		if p.IsKeyed {
			x.Headers = append(x.Headers, record.KeyValue{Key: placeHeader, Value: []byte(placeOf(p.Rewinds, at.Add(int64(b.Count()))))})
		}
		b.Append(x.Timestamp, x.Key, x.Value, append(x.Headers, record.KeyValue{Key: Header, Value: []byte(p.mark(x.Offset))})...)
	}
	if b.Count() == 0 {
		return nil, nil, nil
	}
	batch, err := b.Build(nil)
	return batch, func() {
		for p.Saved += b.Count(); p.next < end; p.next++ {
			p.records[p.next].isDue = false
		}
	}, err
}
