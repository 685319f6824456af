package partition

import "holdfast/internal/protocol/kafka"

// EvictedTimes says that no record below the offset Below has a timestamp above Largest. With that knowledge, a leader
// answers look-ups for later times without the store. The value is valid only in the leader epoch Epoch.
type EvictedTimes struct {
	Epoch   kafka.LeaderEpoch
	Below   kafka.Offset
	Largest kafka.Timestamp
}

// NoteEvictedTimes tells the leader what the store's lists say about the timestamps of its evicted records.
func (t Tiered) NoteEvictedTimes(x EvictedTimes) {
	t.p.mu.Lock()
	defer t.p.mu.Unlock()
	if old := t.p.mu.evictedTimes; x.Epoch == t.p.mu.epoch && (old == nil || old.Epoch != x.Epoch || old.Below < x.Below) {
		t.p.mu.evictedTimes = &x
	}
}

// LargestEvictedTime returns an upper bound for the timestamps of the records that are evicted according to `o`. The
// bound is not known after an election, until NoteEvictedTimes is called.
func (t Tiered) LargestEvictedTime(o Offsets) (_ kafka.Timestamp, isKnown bool) {
	if o.LocalStart <= o.LogStart {
		return kafka.NoTimestamp, true
	}
	t.p.mu.Lock()
	defer t.p.mu.Unlock()
	if x := t.p.mu.evictedTimes; x != nil && x.Epoch == o.Epoch && x.Below >= o.LocalStart {
		return x.Largest, true
	}
	return 0, false
}

// extendEvictedTimes adds the local records below `end` to the bound, before they are evicted. If that fails, the
// bound is not known after the eviction, and the broker reads it from the store.
func (t Tiered) extendEvictedTimes(end kafka.Offset) {
	local, _, err := t.p.log.MaxTimestamp(end)
	o := t.p.Offsets() // Records that have left the log during the search must be covered by the present bound.
	if largest, isKnown := t.LargestEvictedTime(o); isKnown && err == nil {
		t.NoteEvictedTimes(EvictedTimes{Epoch: o.Epoch, Below: end, Largest: max(largest, local.Timestamp)})
	}
}

// isAnsweredLocally reports whether no evicted record can be the answer to a look-up for `ts`, for which the log has
// returned `local`.
func (t Tiered) isAnsweredLocally(o Offsets, ts kafka.Timestamp, local OffsetAt, isFound bool) bool {
	largest, isKnown := t.LargestEvictedTime(o)
	if ts == kafka.TimestampMax {
		return isKnown && isFound && local.Timestamp > largest
	}
	return isKnown && ts > largest
}
