package compactionsvc

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/compaction"
)

// passes feeds the dirty records below `limit` into the key maps of the round and its verification, and sets
// r.cleaned to the offset up to which the round compacts.
//
// A pass adds keys until the map is full, and keeps reading for later records of those keys. All records that they
// supersede are then marked, and the next pass starts at the first key that did not fit. With room for 1.7 million
// keys, a log of 5 million keys is read three times but rewritten only once. If the table of marks is also full,
// the round ends at that key.
func (r *Round) passes(limit kafka.Offset, unknown func(*record.Header) bool) error {
	faults, dirty := r.job.Faults, r.began.plan.Dirty
	reach := dirty + min(limit-dirty, r.round.MaxDirtyOffsets())
	for from := dirty; ; from, limit = r.cleaned, reach {
		if err := r.pass(from, limit, reach, unknown); err != nil || r.cleaned >= reach {
			return err
		}
		if err := r.markClean(); err != nil {
			return err
		}
		if !r.round.HasMarkedAll() && !faults.Plants(faults.ForgetUnmarked) {
			return nil
		}
		r.round.ForgetKeys()
		r.receipt.ForgetKeys()
	}
}

// pass adds the records in [from, limit) to the key maps. After the first key that does not fit, it reads only up
// to `reach`, looking for later records of known keys.
func (r *Round) pass(from, limit, reach kafka.Offset, unknown func(*record.Header) bool) error {
	r.Passes++
	r.cleaned = limit
	ahead := kafka.Offset(0) // ahead is the offset after the last record that may supersede others.
	err := r.records(from, limit, unknown, func(h *record.Header, x *record.Record) bool {
		if r.cleaned < limit && (x.Offset >= reach || !r.round.HasMarkedAll()) {
			return false
		}
		switch r.round.Note(h, x) {
		case compaction.Noted:
			r.receipt.NoteSuperseding(h, x)
			ahead = x.Offset + 1
		case compaction.NoRoom:
			r.cleaned = min(r.cleaned, x.Offset)
		case compaction.Ignored:
		}
		return true
	})
	if f := r.job.Faults; err == nil && !f.Plants(f.UnusedAhead) {
		r.used = max(r.used, ahead)
	}
	return err
}

// markClean marks the records in the already compacted part of the log that are superseded by the keys of the
// current pass. That includes the first batch's records below the log start: one that stayed would keep its key's
// tombstone from being removed.
func (r *Round) markClean() error {
	f := r.job.Faults
	if !r.round.HasMarkedAll() || f.Plants(f.SkipClean) {
		return nil
	}
	start := r.p.Log().Start() // Retention may have moved the log start.
	return r.allRecords(start, r.began.plan.Dirty, nil, func(h *record.Header, x *record.Record) bool {
		if r.round.Mark(h, f.neighbour(x)) {
			r.receipt.Mark(h, x)
		}
		return r.round.HasMarkedAll()
	})
}
