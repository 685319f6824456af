package compaction

import (
	"bytes"
	"fmt"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Batches iterates over whole record batches in offset order. Next returns a nil batch at the end. A batch and its
// header are valid only until the next call.
type Batches interface {
	Next() ([]byte, *record.Header, error)
}

// MismatchError reports that the output of a compaction round failed verification and must not replace the original
// segments.
type MismatchError struct {
	Offset kafka.Offset
	Why    string
}

// Error returns a message with the offset and the reason of the mismatch.
func (e *MismatchError) Error() string {
	return fmt.Sprintf("the compacted copy does not match the log at offset %d: %s", e.Offset, e.Why)
}

// Tally holds the record counts that a Verifier found when comparing the compacted segments with the originals.
type Tally struct {
	Records    int64 // records that are kept, including control records
	Keys       int64 // kept records with a key and a value
	Tombstones int64 // kept records with a key and a null value
	Removed    int64 // records that are removed
	Reaped     int64 // removed tombstones and markers that no later record supersedes
	// Sum is a hash of the base offsets and checksums of the kept batches, in order.
	Sum uint64
}

// AddBatch adds a kept batch to Records and Sum. Filler batches, which only occupy offsets, are ignored.
func (t *Tally) AddBatch(h *record.Header) {
	if !h.IsFiller() {
		const prime = 1099511628211
		t.Records += int64(h.Count)
		t.Sum = ((t.Sum^uint64(h.BaseOffset))*prime ^ uint64(h.CRC)) * prime
	}
}

// Verifier checks the output of a compaction round before the output replaces any segment. The check is independent
// of the round: a Verifier has its own key tables and hash secret, reads the files that were written, and requires
// a valid reason for every missing record.
//
// The caller first registers the tombstones that may be removed (NoteTombstone) and the records that may supersede
// others (NoteSuperseding). The caller then compares the log from its start, piece by piece (Compare).
type Verifier struct {
	Tally
	// ReapedEnd is the offset after the highest removed tombstone or marker, or 0 if none was removed.
	ReapedEnd kafka.Offset
	// Waiting is the offset range of the tombstones and markers that are kept in the dirty part of the log.
	Waiting TombstoneRange

	terms        Params
	dirty, limit kafka.Offset
	superseded   supersededTracker
	// reapable maps the key of each removable tombstone to its offset. If an older value of the key is kept, the
	// offset is raised to mustKeep, which forbids removing the tombstone.
	reapable keyTable
	keptTxns map[kafka.ProducerID]bool // true if a batch of the producer's current transaction is kept
	in, of   record.Cursor
}

const mustKeep kafka.Offset = 1 << 62

// NewVerifier returns a Verifier for one compaction round. Records with offsets in [dirty, limit) may supersede
// other records.
func NewVerifier(t Params, dirty, limit kafka.Offset) *Verifier {
	return &Verifier{terms: t, dirty: dirty, limit: limit, keptTxns: map[kafka.ProducerID]bool{},
		superseded: newSupersededTracker(&t), reapable: keyTable{secret: t.Secret, maxKeys: t.Keys/4 + 1}}
}

// NoteTombstone registers the record x if it is a tombstone that may be removed. The result is false if the table
// is full, in which case this tombstone and all later tombstones must be kept.
func (r *Verifier) NoteTombstone(h *record.Header, x *record.Record) bool {
	if x.Key == nil || x.Value != nil || !r.isData(h) || x.Offset < r.terms.ReapFrom || x.Offset >= r.terms.ReapBelow {
		return true
	}
	_, room := r.reapable.raise(x.Key, x.Offset)
	return room
}

// NoteSuperseding registers a record of the original log that may supersede older records with the same key.
func (r *Verifier) NoteSuperseding(h *record.Header, x *record.Record) {
	if x.Key != nil && x.Offset < r.limit && r.isData(h) {
		r.superseded.note(x.Key, x.Offset) // if the table is full, this record justifies no removal
	}
}

// Mark allows the record x to be missing from the output if a record registered in the current pass supersedes x.
func (r *Verifier) Mark(h *record.Header, x *record.Record) {
	if x.Key != nil && r.isData(h) {
		r.superseded.mark(x.Key, x.Offset)
	}
}

// ForgetKeys empties the key table for the next pass. Records that earlier passes found to be superseded stay
// marked.
func (r *Verifier) ForgetKeys() { r.superseded.forgetKeys() }

func (r *Verifier) isData(h *record.Header) bool {
	return !h.Attributes.Control() && !r.terms.Transactions.isAborted(h)
}

// Compare checks that the written batches are a valid compaction of the batches of the log. The error is a
// *MismatchError or a read error.
func (r *Verifier) Compare(log, written Batches) error {
	out, oh, err := nextKept(written)
	for err == nil {
		var in []byte
		var h *record.Header
		if in, h, err = nextKept(log); err != nil {
			break
		}
		switch {
		case out != nil && (in == nil || oh.BaseOffset < h.BaseOffset):
			return &MismatchError{oh.BaseOffset, "the log has no such batch"}
		case in == nil:
			return nil
		case out == nil || oh.BaseOffset > h.BaseOffset:
			err = r.compare(in, h, nil, nil)
		default:
			if err = r.compare(in, h, out, oh); err == nil {
				out, oh, err = nextKept(written)
			}
		}
	}
	return err
}

// nextKept returns the next batch, skipping filler batches, which only occupy offsets.
func nextKept(from Batches) ([]byte, *record.Header, error) {
	for {
		b, h, err := from.Next()
		if err != nil || b == nil || !h.IsFiller() {
			return b, h, err
		}
	}
}

// compare checks the original batch `in` against its compacted version `out`. The batch `out` is nil if the whole
// batch was removed.
func (r *Verifier) compare(in []byte, h *record.Header, out []byte, oh *record.Header) error {
	same := bytes.Equal(in, out)
	switch {
	case out == nil && r.terms.keepsHeader(h):
		return &MismatchError{h.BaseOffset, "a batch is missing that its producer may send again"}
	case out != nil && !same && (h.Attributes.Control() || !isThinned(*h, *oh)):
		return &MismatchError{h.BaseOffset, "the header of the batch has changed"}
	case out != nil:
		r.AddBatch(oh)
	}
	if h.Attributes.Control() {
		return r.checkControl(h, same)
	}
	if out != nil && h.Attributes.Transactional() {
		r.keptTxns[h.ProducerID] = true
	}
	if out == nil && r.superseded.supersedesAll(h) {
		r.Removed += int64(h.Count)
		return nil
	}
	var x, y record.Record
	r.in.Open(in, h)
	more := false
	if out != nil && !same {
		r.of.Open(out, oh)
		more = r.of.Next(&y)
	}
	for r.in.Next(&x) {
		switch {
		case same:
			r.countKept(h, &x)
		case !more || y.Offset != x.Offset:
			if why := r.checkRemoved(h, &x); why != "" {
				return &MismatchError{x.Offset, why}
			}
		case !bytes.Equal(r.in.Bytes(), r.of.Bytes()) || x.Timestamp != y.Timestamp || y.Timestamp > oh.MaxTimestamp:
			return &MismatchError{x.Offset, "the record has changed"}
		default:
			r.countKept(h, &x)
			more = r.of.Next(&y)
		}
	}
	if err := r.in.Err(); err != nil {
		return err
	}
	if more || out != nil && !same && r.of.Err() != nil {
		return &MismatchError{h.BaseOffset, "the batch has a record that the log does not have"}
	}
	return nil
}

// isThinned reports whether two batch headers differ only in the fields that change when records are removed from a
// batch.
func isThinned(was, is record.Header) bool {
	if is.IsEmpty() {
		was, _ = record.ParseHeader(record.AppendEmptied(nil, was))
		return was == is
	}
	was.Length, was.CRC, was.Count, was.MaxTimestamp = is.Length, is.CRC, is.Count, is.MaxTimestamp
	return was == is
}

func (r *Verifier) checkControl(h *record.Header, stays bool) error {
	left := r.keptTxns[h.ProducerID]
	delete(r.keptTxns, h.ProducerID)
	switch {
	case stays && isMarker(h):
		r.noteWaiting(h.BaseOffset)
	case stays:
	case !isMarker(h) || left || h.BaseOffset >= r.terms.ReapBelow:
		return &MismatchError{h.BaseOffset, "a control record is missing that has to stay"}
	default:
		r.Removed++
		r.countReaped(h.BaseOffset)
	}
	return nil
}

func (r *Verifier) countKept(h *record.Header, x *record.Record) {
	switch {
	case x.Key == nil || !r.isData(h):
	case x.Value == nil:
		r.Tombstones++
		r.noteWaiting(x.Offset)
	default:
		r.Keys++
		if r.reapable.get(x.Key) > x.Offset {
			r.reapable.raise(x.Key, mustKeep)
		}
	}
}

// checkRemoved counts a record that is missing from the output. It returns the reason why the record had to be
// kept, or "" if the removal is allowed.
func (r *Verifier) checkRemoved(h *record.Header, x *record.Record) (why string) {
	r.Removed++
	switch {
	case r.terms.Transactions.isAborted(h):
		return ""
	case x.Key == nil:
		return "a record without a key is missing"
	case r.superseded.supersedes(x.Key, x.Offset):
		return ""
	case x.Value != nil:
		return "the newest value of a key is missing"
	case r.reapable.get(x.Key) != x.Offset:
		return "a tombstone is missing that has to stay"
	}
	r.countReaped(x.Offset)
	return ""
}

func (r *Verifier) countReaped(offset kafka.Offset) {
	r.Reaped++
	r.ReapedEnd = offset + 1
}

func (r *Verifier) noteWaiting(offset kafka.Offset) {
	if offset < r.dirty {
		return
	}
	if r.Waiting.End == 0 {
		r.Waiting.From = offset
	}
	r.Waiting.End = offset + 1
}
