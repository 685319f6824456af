package log

import (
	"errors"
	"io"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
)

// PassEmpty shapes a Range for a consumer, because clients stumble over what compaction leaves.
//
// It begins with the first batch that has a record at or above from, in another segment if need be:
// some clients ask for the same offset again after an answer without such a record. Where none
// follows below upTo, the Range stays: clients learn from it where they are. Where the record has no
// room, it is empty. It ends with a record, and before two batches without records that follow each
// other: one client takes the second for a record. from, upTo, maxBytes and minOne are those of the Read.
func (l *Log) PassEmpty(rng Range, from, upTo kafka.Offset, maxBytes int, minOne bool) Range {
	next, compacted := rng, l.Told().Used
	for next.Source != nil && (next.sparse || next.Base < compacted) {
		if found, err := next.behindEmpty(from, next.Base < compacted); found || err != nil { // who sends what is wrong finds out
			break
		}
		more, err := l.Read(next.End, upTo, maxBytes, minOne)
		if next.Source != rng.Source {
			next.Source.Release()
		}
		if err == nil && more.Source == nil && !minOne && next.End < upTo { // the record has no room
			rng.Source.Release()
			return Range{Base: from, End: from}
		}
		if err != nil || more.Source == nil {
			return rng
		}
		if next = more; next.Source == rng.Source {
			next.Source.Release() // rng holds it
		}
	}
	if next.Source != rng.Source {
		rng.Source.Release()
	}
	return next
}

// behindEmpty moves r to its first batch with a record at or above from. found is false where there
// is none. With trim it moves the end, too.
func (r *Range) behindEmpty(from kafka.Offset, trim bool) (found bool, err error) {
	end := r.Position + r.Length
	w := logfile.NewWalk(r.Source, r.Source.name, r.Position, end)
	defer w.Close()
	for empty := 0; !found || trim && empty < 2; {
		at := w.Position
		h, err := w.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		has := err == nil && !h.IsEmpty()
		if has && h.BaseOffset < from && h.Count <= h.LastOffsetDelta && !h.Attributes.Control() {
			has, err = r.Source.holdsRecord(at, &h, from)
		}
		if err != nil {
			return found, err
		}
		if empty++; !has {
			continue
		}
		if !found && at > r.Position {
			r.Position, r.Length, r.Base = at, end-at, h.BaseOffset
		}
		if found, empty = true, 0; trim {
			r.Length, r.End = w.Position-r.Position, h.End()
		}
	}
	return found, nil
}

// holdsRecord reports whether the batch at a position has a record at or above from.
func (s *Segment) holdsRecord(at int64, h *record.Header, from kafka.Offset) (bool, error) {
	batch := make([]byte, h.Size())
	if err := s.readFull(batch, at); err != nil {
		return false, err
	}
	if err := record.Verify(batch); err != nil {
		return false, err
	}
	var c record.Cursor
	var x record.Record
	for c.Open(batch, h); c.Next(&x); {
		if x.Offset >= from {
			return true, nil
		}
	}
	return false, c.Err()
}
