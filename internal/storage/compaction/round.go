package compaction

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Decision says whether compaction keeps or removes a record, and why.
type Decision uint8

// The possible decisions. Records with a decision up to and including Unreaped are kept.
const (
	Latest     Decision = iota + 1 // no newer committed record with the same key is known
	Keyless                        // the record has no key, so no record can supersede it
	Unreaped                       // a tombstone or marker that is too recent, or that a replica may lack
	Superseded                     // a later committed record has the same key
	Aborted                        // the record belongs to an aborted transaction
	Reaped                         // a tombstone or marker that every replica has and that has expired
)

// Stays reports whether the record is kept in the compacted log.
func (f Decision) Stays() bool { return f <= Unreaped }

// String returns the reason for the decision as a short text for reports.
func (f Decision) String() string {
	return [...]string{"", "latest", "no key", "tombstone kept", "superseded", "aborted", "tombstone removed", ""}[f%8]
}

// Params are the inputs of one compaction round. The round's Verifier gets a copy.
type Params struct {
	Secret Secret
	// Keys is the maximum number of record keys that are held in memory.
	Keys         int
	Transactions Transactions
	// Retryable maps each producer that the log knows to the last offset of the oldest batch that the producer may
	// still retry.
	Retryable map[kafka.ProducerID]kafka.Offset
	// Fenced holds the current epoch of each producer whose epoch was bumped by a transaction marker and that has
	// written nothing since. Batches with an earlier epoch are never accepted again.
	Fenced map[kafka.ProducerID]kafka.ProducerEpoch
	// Tombstones with offsets in [ReapFrom, ReapBelow) may be removed, as may transaction markers below ReapBelow.
	// The values come from the Plan.
	ReapFrom, ReapBelow kafka.Offset
}

// keepsHeader reports whether a batch must be kept as an empty batch even if all its records are removed. The
// producer may retry such a batch, and the broker must recognise the duplicate. A producer's last markers are also
// kept, because they record its epoch.
func (t *Params) keepsHeader(h *record.Header) bool {
	if epoch, fenced := t.Fenced[h.ProducerID]; !h.HasProducer() || fenced && h.ProducerEpoch < epoch {
		return false
	}
	oldest, known := t.Retryable[h.ProducerID]
	return known && h.End()-1 >= oldest
}

// Round makes the decisions of one compaction round. The caller first passes the dirty records to Note. If their
// keys do not fit into memory, this takes several passes, and between passes the caller gives the older records to
// Mark and calls ForgetKeys. Finally, the caller passes every batch to Filter, in order from the log start offset.
type Round struct {
	terms  Params
	latest supersededTracker
	// full is true once a key did not fit into the table in this pass. The next pass starts at that record and
	// skips the offsets in `ahead`, which are already noted.
	full  bool
	ahead offsetSet
	// keptTxns holds the producers for which a batch of the current transaction is kept. The marker of such a
	// transaction must be kept too.
	keptTxns map[kafka.ProducerID]bool

	cursor record.Cursor
	thin   record.SubsetBuilder
	out    []byte
}

// NewRound returns a compaction round with the given parameters.
func NewRound(t Params) *Round {
	return &Round{terms: t, latest: newSupersededTracker(&t), ahead: newOffsetSet(t.Keys), keptTxns: map[kafka.ProducerID]bool{}}
}

// NoteResult says what Round.Note did with a record.
type NoteResult uint8

// The results of Round.Note.
const (
	Ignored NoteResult = iota // the record cannot supersede others, or an earlier pass noted it
	Noted                     // the record supersedes the older records with its key
	NoRoom                    // the key table is full, so a later pass or round must handle the key
)

// Note registers the dirty record x, whose batch has the header h, as the newest known record for its key.
func (r *Round) Note(h *record.Header, x *record.Record) NoteResult {
	switch {
	case !r.isKeyedData(h, x) || r.ahead.has(x.Offset):
		return Ignored
	case !r.latest.note(x.Key, x.Offset):
		r.full = true
		return NoRoom
	case r.full:
		r.ahead.add(x.Offset)
	}
	return Noted
}

// isKeyedData reports whether a record takes part in deduplication: it has a key, is not a control record, and was
// not aborted.
func (r *Round) isKeyedData(h *record.Header, x *record.Record) bool {
	return x.Key != nil && !h.Attributes.Control() && !r.terms.Transactions.isAborted(h)
}

// MaxDirtyOffsets returns the number of dirty offsets that a round with several passes may cover.
func (r *Round) MaxDirtyOffsets() kafka.Offset { return kafka.Offset(r.terms.Keys) * reachPerKey }

// Mark takes a record that an earlier round kept, and reports whether a record of the current pass supersedes it.
// If so, the record is marked for removal.
func (r *Round) Mark(h *record.Header, x *record.Record) bool {
	return r.isKeyedData(h, x) && r.latest.mark(x.Key, x.Offset)
}

// HasMarkedAll reports whether every superseded offset fitted into the set of marked offsets. If not, the current
// pass must be the last, because only its key table shows that the unmarked records are superseded.
func (r *Round) HasMarkedAll() bool { return r.latest.hasMarkedAll() }

// ForgetKeys empties the key table for the next pass.
func (r *Round) ForgetKeys() {
	r.latest.forgetKeys()
	r.full = false
}

// ReapOnlyBelow makes the round keep all tombstones and markers at or above the given offset.
func (r *Round) ReapOnlyBelow(offset kafka.Offset) {
	r.terms.ReapBelow = min(r.terms.ReapBelow, offset)
}

// Decide returns whether the record x is kept or removed, and why. The header h belongs to the record's batch,
// which must not be a control batch.
func (r *Round) Decide(h *record.Header, x *record.Record) Decision {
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

// Filter returns the batch without its removable records, or nil if the whole batch is removed. The result
// `changed` is false if the batch is returned as it is, or was only a filler. The returned bytes are valid until
// the next call.
func (r *Round) Filter(batch []byte, h *record.Header) (left []byte, changed bool, err error) {
	switch {
	case h.IsFiller():
		return nil, false, nil
	case isMarker(h):
		stays := r.keptTxns[h.ProducerID] || r.terms.keepsHeader(h) || h.BaseOffset >= r.terms.ReapBelow
		delete(r.keptTxns, h.ProducerID)
		if !stays {
			return nil, true, nil
		}
		return batch, false, nil
	case h.Attributes.Control():
		return batch, false, nil
	}
	if err := r.collectKept(batch, h); err != nil {
		return nil, false, err
	}
	if r.thin.Count() == 0 && !r.terms.keepsHeader(h) {
		return nil, true, nil
	}
	if h.Attributes.Transactional() {
		r.keptTxns[h.ProducerID] = true
	}
	if r.thin.Count() == h.Count {
		return batch, false, nil
	}
	r.out, err = r.thin.Build(r.out[:0], *h)
	return r.out, true, err
}

// collectKept puts the records that stay of a data batch into r.thin.
func (r *Round) collectKept(batch []byte, h *record.Header) error {
	r.thin.Reset()
	if r.latest.supersedesAll(h) {
		return nil
	}
	r.cursor.Open(batch, h)
	for x := (record.Record{}); r.cursor.Next(&x); {
		if r.Decide(h, &x).Stays() {
			r.thin.Keep(r.cursor.Bytes(), x.Timestamp)
		}
	}
	return r.cursor.Err()
}
