package cleaner

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/compaction"
)

// passes tells round and receipt of the dirty records below limit, and sets how far the round cleans.
//
// A pass takes in keys until the table is full, and reads on for later records of those keys. Then all that they
// supersede is marked, and the next pass begins at the first key that found no room. So 5 million keys with
// room for 1.7 million are read three times and rewritten once. Where the marks are full too, the round ends at that key.
func (r *Round) passes(limit kafka.Offset, unknown func(*record.Header) bool) error {
	faults, dirty := r.job.Faults, r.began.plan.Dirty
	reach := dirty + min(limit-dirty, r.round.Reach())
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

// pass notes the records of [from, limit). Behind the first one that finds no room it goes on up to reach.
func (r *Round) pass(from, limit, reach kafka.Offset, unknown func(*record.Header) bool) error {
	r.Passes++
	r.cleaned = limit
	ahead := kafka.Offset(0) // the end of the last record that may supersede others
	err := r.records(from, limit, unknown, func(h *record.Header, x *record.Record) bool {
		if r.cleaned < limit && (x.Offset >= reach || !r.round.HasMarkedAll()) {
			return false
		}
		switch r.round.Note(h, x) {
		case compaction.Noted:
			r.receipt.Witness(h, x)
			ahead = x.Offset + 1
		case compaction.NoRoom:
			r.cleaned = min(r.cleaned, x.Offset)
		case compaction.NoNews:
		}
		return true
	})
	if f := r.job.Faults; err == nil && !f.Plants(f.UnusedAhead) {
		r.used = max(r.used, ahead)
	}
	return err
}

// markClean marks the records that earlier rounds have left, and that the keys of this pass supersede.
func (r *Round) markClean() error {
	f := r.job.Faults
	if !r.round.HasMarkedAll() || f.Plants(f.SkipClean) {
		return nil
	}
	start := r.p.Log().Start() // retention goes on meanwhile
	return r.records(start, r.began.plan.Dirty, nil, func(h *record.Header, x *record.Record) bool {
		if r.round.Mark(h, f.neighbour(x)) {
			r.receipt.Mark(h, x)
		}
		return r.round.HasMarkedAll()
	})
}
