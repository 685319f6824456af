package compaction

import (
	"bytes"
	"fmt"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Batches gives whole batches in the order of their offsets. Next returns nil at the end. A batch and
// its header are valid until the next call.
type Batches interface {
	Next() ([]byte, *record.Header, error)
}

// MismatchError says that what a round has written may not take the place of what it has read.
type MismatchError struct {
	Offset kafka.Offset
	Why    string
}

// Error names the offset.
func (e *MismatchError) Error() string {
	return fmt.Sprintf("the compacted copy does not match the log at offset %d: %s", e.Offset, e.Why)
}

// Tally is what a receipt has counted in the files.
type Tally struct {
	Records    int64 // that stay, control records included
	Keys       int64 // of those, the ones with a key and a value
	Tombstones int64 // of those, the ones with a key and no value
	Removed    int64 // records that go
	Reaped     int64 // of those, tombstones and markers that nothing supersedes
	// Sum stands for the offsets and checksums of the batches that stay, in their order.
	Sum uint64
}

// AddBatch adds a batch that stays to Records and Sum.
func (t *Tally) AddBatch(h *record.Header) {
	if !h.IsFiller() {
		const prime = 1099511628211
		t.Records += int64(h.Count)
		t.Sum = ((t.Sum^uint64(h.BaseOffset))*prime ^ uint64(h.CRC)) * prime
	}
}

// Receipt proves a round before it counts. It shares no decision with the round: it has tables, marks
// and a secret of its own, reads the files that were written, and asks of each missing record why it
// may be missing.
//
// First it is told of the tombstones that may go (Expect) and of the records that may supersede
// others (Witness). Then it compares all of the log from its start, piece by piece (Compare).
type Receipt struct {
	Tally
	// ReapedEnd is the end of the highest tombstone or marker that goes, 0 without one.
	ReapedEnd kafka.Offset
	// Waiting are the offsets of the tombstones and markers that stay at or above dirty.
	Waiting Wait

	terms        Terms
	dirty, limit kafka.Offset
	witnesses    newest
	// graves are the tombstones that may go. One that hides a record which stays is raised to hiding.
	graves keyTable
	left   map[kafka.ProducerID]bool // a batch of the producer's open transaction stays
	in, of record.Cursor
}

const hiding kafka.Offset = 1 << 62

// NewReceipt begins one. Records in [dirty, limit) may supersede others.
func NewReceipt(t Terms, dirty, limit kafka.Offset) *Receipt {
	return &Receipt{terms: t, dirty: dirty, limit: limit, left: map[kafka.ProducerID]bool{},
		witnesses: newNewest(&t), graves: keyTable{secret: t.Secret, most: t.Keys/4 + 1}}
}

// Expect tells of a record among which tombstones may go. It is false where there is no room for
// this one: it has to stay, and so do the later ones.
func (r *Receipt) Expect(h *record.Header, x *record.Record) bool {
	if x.Key == nil || x.Value != nil || !r.isData(h) || x.Offset < r.terms.ReapFrom || x.Offset >= r.terms.ReapBelow {
		return true
	}
	_, room := r.graves.raise(x.Key, x.Offset)
	return room
}

// Witness tells of a record that is in the log.
func (r *Receipt) Witness(h *record.Header, x *record.Record) {
	if x.Key != nil && x.Offset < r.limit && r.isData(h) {
		r.witnesses.note(x.Key, x.Offset) // without room, nothing may be missing for its sake
	}
}

// Mark shows a record that may be missing if a witness of this pass supersedes it.
func (r *Receipt) Mark(h *record.Header, x *record.Record) {
	if x.Key != nil && r.isData(h) {
		r.witnesses.mark(x.Key, x.Offset)
	}
}

// ForgetKeys makes room for the witnesses of the next pass. What the earlier ones supersede stays marked.
func (r *Receipt) ForgetKeys() { r.witnesses.table.forget() }

func (r *Receipt) isData(h *record.Header) bool {
	return !h.Attributes.Control() && !r.terms.Transactions.isAborted(h)
}

// Compare checks that the written batches may take the place of those of the log. The error is a
// *MismatchError, or one of reading.
func (r *Receipt) Compare(log, written Batches) error {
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

// nextKept passes over the batches that only take offsets.
func nextKept(from Batches) ([]byte, *record.Header, error) {
	for {
		b, h, err := from.Next()
		if err != nil || b == nil || !h.IsFiller() {
			return b, h, err
		}
	}
}

// compare checks one batch of the log against what was written in its place: nil for nothing.
func (r *Receipt) compare(in []byte, h *record.Header, out []byte, oh *record.Header) error {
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
		return r.control(h, same)
	}
	if out != nil && h.Attributes.Transactional() {
		r.left[h.ProducerID] = true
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
			r.stays(h, &x)
		case !more || y.Offset != x.Offset:
			if why := r.goes(h, &x); why != "" {
				return &MismatchError{x.Offset, why}
			}
		case !bytes.Equal(r.in.Bytes(), r.of.Bytes()) || x.Timestamp != y.Timestamp || y.Timestamp > oh.MaxTimestamp:
			return &MismatchError{x.Offset, "the record has changed"}
		default:
			r.stays(h, &x)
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

// isThinned reports whether two headers differ only as they do when records are removed.
func isThinned(was, is record.Header) bool {
	if is.IsEmpty() {
		was, _ = record.ParseHeader(record.AppendEmptied(nil, was))
		return was == is
	}
	was.Length, was.CRC, was.Count, was.MaxTimestamp = is.Length, is.CRC, is.Count, is.MaxTimestamp
	return was == is
}

func (r *Receipt) control(h *record.Header, stays bool) error {
	left := r.left[h.ProducerID]
	delete(r.left, h.ProducerID)
	switch {
	case stays && isMarker(h):
		r.waits(h.BaseOffset)
	case stays:
	case !isMarker(h) || left || h.BaseOffset >= r.terms.ReapBelow:
		return &MismatchError{h.BaseOffset, "a control record is missing that has to stay"}
	default:
		r.Removed++
		r.reaps(h.BaseOffset)
	}
	return nil
}

func (r *Receipt) stays(h *record.Header, x *record.Record) {
	switch {
	case x.Key == nil || !r.isData(h):
	case x.Value == nil:
		r.Tombstones++
		r.waits(x.Offset)
	default:
		r.Keys++
		if r.graves.get(x.Key) > x.Offset {
			r.graves.raise(x.Key, hiding)
		}
	}
}

// goes says why a record must not be missing; nothing where it may be.
func (r *Receipt) goes(h *record.Header, x *record.Record) (why string) {
	r.Removed++
	switch {
	case r.terms.Transactions.isAborted(h):
		return ""
	case x.Key == nil:
		return "a record without a key is missing"
	case r.witnesses.supersedes(x.Key, x.Offset):
		return ""
	case x.Value != nil:
		return "the newest value of a key is missing"
	case r.graves.get(x.Key) != x.Offset:
		return "a tombstone is missing that has to stay"
	}
	r.reaps(x.Offset)
	return ""
}

func (r *Receipt) reaps(offset kafka.Offset) {
	r.Reaped++
	r.ReapedEnd = offset + 1
}

func (r *Receipt) waits(offset kafka.Offset) {
	if offset < r.dirty {
		return
	}
	if r.Waiting.End == 0 {
		r.Waiting.From = offset
	}
	r.Waiting.End = offset + 1
}
