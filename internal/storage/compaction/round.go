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
// seen (Note). Where their keys do not fit, that takes several passes, and between two of them it is shown
// the older records (Mark) and makes room (ForgetKeys). Then it is given all batches from the log start on,
// in order (Filter).
type Round struct {
	terms  Terms
	latest newest
	// full: a key has found no room in this pass. The next one begins there, and passes over what was noted ahead.
	full  bool
	ahead offsetSet
	// left are the producers of whose open transaction a batch stays.
	left map[kafka.ProducerID]bool

	cursor record.Cursor
	thin   record.Thinner
	out    []byte
}

// NewRound begins one.
func NewRound(t Terms) *Round {
	return &Round{terms: t, latest: newNewest(&t), ahead: newOffsetSet(t.Keys), left: map[kafka.ProducerID]bool{}}
}

// Noting is what a round has made of a record that it was told of.
type Noting uint8

// The notings.
const (
	NoNews Noting = iota // it supersedes nothing, or an earlier pass has noted it
	Noted                // it supersedes the older records of its key
	NoRoom               // its key is left to another pass, or to another round
)

// Note tells of a record in the batch with header h.
func (r *Round) Note(h *record.Header, x *record.Record) Noting {
	switch {
	case !r.counts(h, x) || r.ahead.has(x.Offset):
		return NoNews
	case !r.latest.note(x.Key, x.Offset):
		r.full = true
		return NoRoom
	case r.full:
		r.ahead.add(x.Offset)
	}
	return Noted
}

// counts reports whether a record has a say about a key.
func (r *Round) counts(h *record.Header, x *record.Record) bool {
	return x.Key != nil && !h.Attributes.Control() && !r.terms.Transactions.isAborted(h)
}

// Reach is over how many dirty offsets several passes may go.
func (r *Round) Reach() kafka.Offset { return kafka.Offset(r.terms.Keys) * reachPerKey }

// Mark shows a record that an earlier round has left, and reports whether one of this pass supersedes it.
func (r *Round) Mark(h *record.Header, x *record.Record) bool {
	return r.counts(h, x) && r.latest.mark(x.Key, x.Offset)
}

// HasMarkedAll is false once a superseded record has found no room among the marks. Then this pass is
// the last: only its keys say that the record goes.
func (r *Round) HasMarkedAll() bool { return !r.latest.marked.lacking }

// ForgetKeys makes room for the next pass.
func (r *Round) ForgetKeys() {
	r.latest.table.forget()
	r.full = false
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
	case r.latest.supersedes(x.Key, x.Offset):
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
