package log

import (
	"errors"
	"io"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
)

// PassEmpty shapes a Range for a consumer, because clients stumble over what compaction leaves, and over a mirror's fillers.
//
// It begins with the first batch that has a record at or above from, in another segment if need be:
// some clients ask for the same offset again after an answer without such a record. Where none
// follows below upTo, it is Hollow: only the last batch, from which clients learn where they are. Where the record has no
// room, it is empty. It ends with a record, and before two batches without records that follow each
// other: one client takes the second for a record. from, upTo, maxBytes and minOne are those of the Read.
func (l *Log) PassEmpty(rng Range, from, upTo kafka.Offset, maxBytes int, minOne bool) Range {
	for compacted := l.Told().Used; rng.Source != nil && (rng.sparse || rng.Base < compacted); {
		err := rng.behindEmpty(from, rng.Base < compacted || l.settings().HasFillers)
		if !rng.Hollow || err != nil { // who sends what is wrong finds out
			break
		}
		more, err := l.Read(rng.End, upTo, maxBytes, minOne)
		if err != nil || more.Source == nil && (minOne || rng.End >= upTo) {
			break
		}
		rng.Source.Release()
		if rng = more; rng.Source == nil { // the record has no room
			return Range{Base: from, End: from}
		}
	}
	return rng
}

// behindEmpty moves r to its first batch with a record at or above from, and with trim it moves the end, too.
// Where there is none, it moves r to its last batch, and makes it Hollow.
func (r *Range) behindEmpty(from kafka.Offset, trim bool) error {
	end, last, found := r.Position+r.Length, *r, false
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
			return err
		}
		if empty++; !has {
			last.Position, last.Length, last.Base = at, end-at, h.BaseOffset
			continue
		}
		if !found && at > r.Position {
			r.Position, r.Length, r.Base = at, end-at, h.BaseOffset
		}
		if found, empty = true, 0; trim {
			r.Length, r.End = w.Position-r.Position, h.End()
		}
	}
	if !found {
		*r = last
		r.Hollow = true
	}
	return nil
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
