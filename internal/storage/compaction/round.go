package compaction

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Fate is what becomes of a record, and why.
type Fate uint8

// The fates. Those up to Unreaped stay.
const (
	Latest     Fate = iota + 1 // the newest committed record of its key, or none is known that is newer
	Keyless                    // nothing can take its place
	Unreaped                   // a tombstone or marker that is young, or that some replica may lack
	Superseded                 // a later committed record has its key
	Aborted                    // of a transaction that was aborted
	Reaped                     // a tombstone or marker that every replica has, and whose time is over
)

// Stays reports whether the record is part of the cleaned log.
func (f Fate) Stays() bool { return f <= Unreaped }

// String is the reason, for reports.
func (f Fate) String() string {
	return [...]string{"", "latest", "no key", "tombstone kept", "superseded", "aborted", "tombstone removed", ""}[f%8]
}

// Terms are the facts about a log that a round goes by. Its receipt gets a copy.
type Terms struct {
	Secret Secret
	// Keys is how many keys are remembered at most.
	Keys         int
	Transactions Transactions
	// Repeatable is, of each producer that the log remembers, the last offset of its oldest batch
	// that may still be sent again.
	Repeatable map[kafka.ProducerID]kafka.Offset
	// Fenced is the epoch of each producer whose epoch a marker has raised, and that has written nothing
	// since. No batch of an earlier one is accepted again.
	Fenced map[kafka.ProducerID]kafka.ProducerEpoch
	// Tombstones in [ReapFrom, ReapBelow) may go, and so may markers below ReapBelow. See Plan.
	ReapFrom, ReapBelow kafka.Offset
}

// keepsHeader reports whether a batch stays, as an empty one when all its records go: its producer
// may send it again, and must hear that it is stored. The last markers of a producer also say which
// epoch it has.
func (t *Terms) keepsHeader(h *record.Header) bool {
	if epoch, fenced := t.Fenced[h.ProducerID]; !h.HasProducer() || fenced && h.ProducerEpoch < epoch {
		return false
	}
	oldest, known := t.Repeatable[h.ProducerID]
	return known && h.End()-1 >= oldest
}

// Round decides about one round of cleaning. First it is told the records that no earlier round has
// seen (Note). Then it is given all batches from the log start on, in order (Filter).
type Round struct {
	terms  Terms
	latest keyTable
	// left are the producers of whose open transaction a batch stays.
	left map[kafka.ProducerID]bool

	cursor record.Cursor
	thin   record.Thinner
	out    []byte
}

// NewRound begins one.
func NewRound(t Terms) *Round {
	return &Round{terms: t, latest: keyTable{secret: t.Secret, most: t.Keys}, left: map[kafka.ProducerID]bool{}}
}

// Note tells of a record in the batch with header h. It is false where its key finds no room in the
// memory: this round cleans up to that record, and the next one goes on there.
func (r *Round) Note(h *record.Header, x *record.Record) bool {
	return x.Key == nil || h.Attributes.Control() || r.terms.Transactions.isAborted(h) || r.latest.raise(x.Key, x.Offset)
}

// ReapOnlyBelow keeps the tombstones and markers from an offset on.
func (r *Round) ReapOnlyBelow(offset kafka.Offset) {
	r.terms.ReapBelow = min(r.terms.ReapBelow, offset)
}

// Fate says what becomes of a record in the batch with header h, which holds no control record.
func (r *Round) Fate(h *record.Header, x *record.Record) Fate {
	switch {
	case r.terms.Transactions.isAborted(h):
		return Aborted
	case x.Key == nil:
		return Keyless
	case r.latest.get(x.Key) > x.Offset:
		return Superseded
	case x.Value != nil:
		return Latest
	case x.Offset >= r.terms.ReapFrom && x.Offset < r.terms.ReapBelow:
		return Reaped
	}
	return Unreaped
}

// Filter returns what is left of a batch: nil for nothing. changed is false where that is the batch
// itself. The result is valid until the next call.
func (r *Round) Filter(batch []byte, h *record.Header) (left []byte, changed bool, err error) {
	switch {
	case h.IsFiller():
		return nil, false, nil
	case isMarker(h):
		stays := r.left[h.ProducerID] || r.terms.keepsHeader(h) || h.BaseOffset >= r.terms.ReapBelow
		delete(r.left, h.ProducerID)
		if !stays {
			return nil, true, nil
		}
		return batch, false, nil
	case h.Attributes.Control():
		return batch, false, nil
	}
	r.thin.Reset()
	r.cursor.Open(batch, h)
	for x := (record.Record{}); r.cursor.Next(&x); {
		if r.Fate(h, &x).Stays() {
			r.thin.Keep(r.cursor.Bytes(), x.Timestamp)
		}
	}
	if err := r.cursor.Err(); err != nil {
		return nil, false, err
	}
	if r.thin.Count() == 0 && !r.terms.keepsHeader(h) {
		return nil, true, nil
	}
	if h.Attributes.Transactional() {
		r.left[h.ProducerID] = true
	}
	if r.thin.Count() == h.Count {
		return batch, false, nil
	}
	r.out, err = r.thin.Build(r.out[:0], *h)
	return r.out, true, err
}
