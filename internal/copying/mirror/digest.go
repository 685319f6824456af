package mirror

import (
	"crypto/sha256"
	"encoding/binary"
	"iter"

	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Digest identifies a committed record by hashes, so that records can be compared without revealing their contents.
type Digest struct {
	Offset    kafka.Offset `json:"o"`
	Key       uint64       `json:"k"` // hash of the record's key
	Sum       uint64       `json:"s"` // hash of timestamp, key, value and headers
	Tombstone bool         `json:"t,omitzero"`
}

// DigestRange holds the digests of the committed records that one cluster has in an offset range of a partition.
type DigestRange struct {
	Records []Digest `json:"records"`
	// From and To delimit the offsets [From, To) that were examined. To equals From if no batch has arrived.
	From kafka.Offset `json:"from"`
	To   kafka.Offset `json:"to"`
	// Ended is true if the cluster reports that it has no committed record at or after From. Only then does a
	// response without batches mean that there are no records.
	Ended bool `json:"ended,omitzero"`
	// Short is true if the high watermark of the mirror's leader is below the end of the requested range, for
	// example just after a leader election.
	Short bool `json:"short,omitzero"`
	// Cleaned is the offset below which compaction may have removed records from the mirror.
	Cleaned kafka.Offset `json:"cleaned,omitzero"`

	// abortedRanges holds the offset ranges of aborted batches and transaction markers. Compaction cannot explain a
	// record that is missing there.
	abortedRanges [][2]kafka.Offset
}

// DigestRangeOf computes the digests of the committed records in [from, to) of a fetch response. It stops after the
// batch with which the number of digests reaches `most`.
func DigestRangeOf(f mirrorsource.Fetched, from, to kafka.Offset, most int) (DigestRange, *mirrorsource.Error) {
	s := DigestRange{From: from, To: from}
	var scratch []byte
	for b, err := range batchesOf(f.Batches, f.Aborted) {
		if err != nil {
			return s, err
		}
		if s.To = max(from, min(b.End(), to)); b.abortedOrMarker && !b.IsEmpty() {
			s.abortedRanges = append(s.abortedRanges, [2]kafka.Offset{b.BaseOffset, b.End()})
		}
		if !b.abortedOrMarker && !b.IsEmpty() && b.BaseOffset < to {
			unread := record.Iterate(b.bytes, record.LengthMax, func(r record.Record) error {
				if from <= r.Offset && r.Offset < to {
					s.Records = append(s.Records, digestOf(r, &scratch))
				}
				return nil
			})
			if unread != nil {
				return s, mirrorsource.Errorf(mirrorsource.Corrupt, "%v", unread)
			}
		}
		if s.To == to || len(s.Records) >= most {
			break
		}
	}
	return s, nil
}

// EachRecord calls `take` for the committed records in [from, to) of a fetch response, and returns the offset up to
// which it has read. Once `take` has returned false, EachRecord finishes the current batch and stops.
func EachRecord(f mirrorsource.Fetched, from, to kafka.Offset, take func(record.Record) (more bool)) (kafka.Offset, *mirrorsource.Error) {
	end, more := from, true
	for b, err := range batchesOf(f.Batches, f.Aborted) {
		if err != nil {
			return end, err
		}
		if !b.abortedOrMarker && !b.IsEmpty() && b.BaseOffset < to {
			unread := record.Iterate(b.bytes, record.LengthMax, func(r record.Record) error {
				if from <= r.Offset && r.Offset < to {
					more = take(r) && more
				}
				return nil
			})
			if unread != nil {
				return end, mirrorsource.Errorf(mirrorsource.Corrupt, "%v", unread)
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

func (s DigestRange) isAbortedOrMarker(at kafka.Offset) bool {
	for _, v := range s.abortedRanges {
		if v[0] <= at && at < v[1] {
			return true
		}
	}
	return false
}

// Pairs iterates over the offsets that both ranges cover and at which either range has a record. It yields the
// local digest and the source's digest, with nil for a side that has no record at that offset.
func Pairs(here, there DigestRange) iter.Seq2[*Digest, *Digest] {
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

// Difference is an offset at which the source no longer has the data that was copied from it, with the reason.
type Difference struct {
	At     kafka.Offset
	Reason string
}

// firstDifference returns the first difference between the local records and the source's records, or nil if
// compaction explains all differences. Local compaction has removed records only below the offset `cleaned`. At the
// source, only compaction leaves offset gaps.
func firstDifference(here, there DigestRange, cleaned kafka.Offset) *Difference {
	for x, y := range Pairs(here, there) {
		switch {
		case x != nil && y != nil && x.Sum != y.Sum:
			return &Difference{x.Offset, "the source has another record at this offset than the one that was copied"}
		case y == nil && there.isAbortedOrMarker(x.Offset):
			return &Difference{x.Offset, "the source has no committed record at this offset any more"}
		case x == nil && y.Offset >= cleaned:
			return &Difference{y.Offset, "the source has a record at this offset, and had none when it was copied"}
		}
	}
	return nil
}

// SumOf returns the hash that Digest.Sum holds for a record. These hashes are stored in the cluster metadata, so
// their format must never change.
func SumOf(r record.Record) uint64 { return digestOf(r, new([]byte)).Sum }
