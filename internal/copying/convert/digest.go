package convert

import (
	"crypto/sha256"
	"encoding/binary"
	"iter"

	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Digest stands for a committed record, and does not give it away.
type Digest struct {
	Offset    kafka.Offset `json:"o"`
	Key       uint64       `json:"k"` // the same for equal keys
	Sum       uint64       `json:"s"` // of time, key, value and headers
	Tombstone bool         `json:"t,omitzero"`
}

// Side is what one cluster has in some offsets of a partition.
type Side struct {
	Records []Digest `json:"records"`
	// From and To are the offsets that were looked at. To is From where no batch has arrived.
	From kafka.Offset `json:"from"`
	To   kafka.Offset `json:"to"`
	// Ended: the cluster says that it has nothing committed from From on. Only then do no batches mean no records.
	Ended bool `json:"ended,omitzero"`
	// Short: the leader of the copy does not know all offsets that were asked for as committed, as just after an election.
	Short bool `json:"short,omitzero"`
	// Cleaned: below it, compaction may have removed records of the copy.
	Cleaned kafka.Offset `json:"cleaned,omitzero"`

	void [][2]kafka.Offset // aborted batches and markers: no record was ever compacted away there
}

// SideOf sums up the committed records of an answer in [from, to). It stops behind the batch that makes them most.
func SideOf(f source.Fetched, from, to kafka.Offset, most int) (Side, *source.Error) {
	s := Side{From: from, To: from}
	var scratch []byte
	for b, err := range batchesOf(f.Batches, f.Aborted) {
		if err != nil {
			return s, err
		}
		if s.To = max(from, min(b.End(), to)); b.void && !b.IsEmpty() {
			s.void = append(s.void, [2]kafka.Offset{b.BaseOffset, b.End()})
		}
		if !b.void && !b.IsEmpty() && b.BaseOffset < to {
			unread := record.Iterate(b.bytes, record.LengthMax, func(r record.Record) error {
				if from <= r.Offset && r.Offset < to {
					s.Records = append(s.Records, digestOf(r, &scratch))
				}
				return nil
			})
			if unread != nil {
				return s, source.Errorf(source.Corrupt, "%v", unread)
			}
		}
		if s.To == to || len(s.Records) >= most {
			break
		}
	}
	return s, nil
}

// EachRecord goes over the committed records of an answer in [from, to), and returns the offset up to which it has come. Once
// take has wanted no more, it stops behind that batch.
func EachRecord(f source.Fetched, from, to kafka.Offset, take func(record.Record) (more bool)) (kafka.Offset, *source.Error) {
	end, more := from, true
	for b, err := range batchesOf(f.Batches, f.Aborted) {
		if err != nil {
			return end, err
		}
		if !b.void && !b.IsEmpty() && b.BaseOffset < to {
			unread := record.Iterate(b.bytes, record.LengthMax, func(r record.Record) error {
				if from <= r.Offset && r.Offset < to {
					more = take(r) && more
				}
				return nil
			})
			if unread != nil {
				return end, source.Errorf(source.Corrupt, "%v", unread)
			}
		}
		if end = max(from, min(b.End(), to)); end == to || !more {
			break
		}
	}
	return end, nil
}

func digestOf(r record.Record, scratch *[]byte) Digest {
	field := func(b, text []byte) []byte {
		if text == nil {
			return binary.AppendVarint(b, -1)
		}
		return append(binary.AppendVarint(b, int64(len(text))), text...)
	}
	sum := func(b []byte) uint64 {
		all := sha256.Sum256(b)
		return binary.BigEndian.Uint64(all[:])
	}
	b := field((*scratch)[:0], r.Key)
	key := sum(b)
	b = field(binary.AppendVarint(b, int64(r.Timestamp)), r.Value)
	for _, h := range r.Headers {
		b = field(field(b, append([]byte{}, h.Key...)), h.Value)
	}
	*scratch = b
	return Digest{Offset: r.Offset, Key: key, Sum: sum(b), Tombstone: r.Value == nil}
}

func (s Side) isVoid(at kafka.Offset) bool {
	for _, v := range s.void {
		if v[0] <= at && at < v[1] {
			return true
		}
	}
	return false
}

// Pairs goes over the offsets that both sides have looked at and at which either has a record. The other's is then nil.
func Pairs(here, there Side) iter.Seq2[*Digest, *Digest] {
	return func(yield func(here, there *Digest) bool) {
		from, to := max(here.From, there.From), min(here.To, there.To)
		for a, b := here.Records, there.Records; len(a)+len(b) > 0; {
			var x, y *Digest
			if len(a) > 0 && (len(b) == 0 || a[0].Offset <= b[0].Offset) {
				x = &a[0]
			}
			if len(b) > 0 && (len(a) == 0 || b[0].Offset <= a[0].Offset) {
				y = &b[0]
			}
			at := kafka.NoOffset
			if x != nil {
				at, a = x.Offset, a[1:]
			}
			if y != nil {
				at, b = y.Offset, b[1:]
			}
			if from <= at && at < to && !yield(x, y) {
				return
			}
		}
	}
}

// Difference is where a source no longer has what was copied from it.
type Difference struct {
	At     kafka.Offset
	Reason string
}

// firstDifference is nil where compaction explains all that differs. Here, that has removed records only below cleaned.
// At the source it leaves holes, which nothing else does.
func firstDifference(here, there Side, cleaned kafka.Offset) *Difference {
	for x, y := range Pairs(here, there) {
		switch {
		case x != nil && y != nil && x.Sum != y.Sum:
			return &Difference{x.Offset, "the source has another record at this offset than the one that was copied"}
		case y == nil && there.isVoid(x.Offset):
			return &Difference{x.Offset, "the source has no committed record at this offset any more"}
		case x == nil && y.Offset >= cleaned:
			return &Difference{y.Offset, "the source has a record at this offset, and had none when it was copied"}
		}
	}
	return nil
}

// SumOf is the Sum of a record's Digest. The metadata stores such sums, so their form never changes.
func SumOf(r record.Record) uint64 { return digestOf(r, new([]byte)).Sum }
