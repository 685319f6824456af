package log

import (
	"errors"
	"io"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
)

// PassEmpty adjusts a Range for a consumer, because some clients mishandle the empty batches that compaction and
// mirroring leave. The parameters from, upTo, maxBytes and minOne are those of the original Read.
//
// The result starts at the first batch that has a record at or above `from`, in a later segment if necessary. Some
// clients would otherwise fetch the same offset again. If no such record exists below upTo, the result is marked
// Hollow and holds only the last batch, from which clients learn their position. If the record does not fit into
// maxBytes, the result is empty.
//
// The result ends with a record, and before any two consecutive empty batches, because one client mistakes the
// second for a record.
func (l *Log) PassEmpty(rng Range, from, upTo kafka.Offset, maxBytes int, minOne bool) Range {
	if rng.Deferred != nil { // ReadDeferred has found nothing to adjust.
		return rng
	}
	for compacted := l.CompactionState().SupersedeEnd; rng.Source != nil && (rng.sparse || rng.Base < compacted); {
		err := rng.skipEmpty(from, rng.Base < compacted || l.settings().HasFillers)
		if !rng.Hollow || err != nil { // after an error, the code that sends the range detects the corruption
			break
		}
		more, err := l.Read(rng.End, upTo, maxBytes, minOne)
		if err != nil || more.Source == nil && (minOne || rng.End >= upTo) {
			break
		}
		rng.Source.Release()
		if rng = more; rng.Source == nil { // the next record does not fit into maxBytes
			return Range{Base: from, End: from}
		}
	}
	return rng
}

// skipEmpty advances r to its first batch that has a record at or above the offset `from`. If `trim` is true,
// trailing empty batches are dropped too. If r has no such record, r is reduced to its last batch and marked
// Hollow.
func (r *Range) skipEmpty(from kafka.Offset, trim bool) error {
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

// holdsRecord reports whether the batch at the file position `at` has a record at or above the offset `from`.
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
