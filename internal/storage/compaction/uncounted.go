package compaction

// Uncounted returns how many bytes of a compacted log do not count against retention.bytes. Retention by size
// deletes the oldest segments, which may hold the only value of a key, so it must not make room for values that
// compaction is about to remove.
//
// Two kinds of segments are exempt. The first kind belongs to a round that is due, for example after compaction was
// held back or paused. The second kind holds mirrored or restored records whose tombstones are not yet removed,
// because a backup contains values and tombstones that the original log removed long ago.
func Uncounted(v View, s Settings) (bytes int64) {
	p := Decide(v, s)
	unsettled := p.Dirty
	if waiting := clipRanges(v.Ledger.Waiting, v.Start, v.Ledger.Cleaned); len(waiting) > 0 {
		unsettled = waiting[0].From
	}
	for _, x := range v.Segments {
		isOfRound := p.Run != "" && p.Dirty < x.End && x.End <= p.Limit
		isOfCopy := max(x.Base, unsettled) < min(x.End, v.CopyEnd)
		if isOfRound || isOfCopy {
			bytes += x.Size
		}
	}
	return bytes
}
