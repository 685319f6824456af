package compaction

// Uncounted is how many bytes of a compacted log do not count against retention.bytes. That deletes the oldest segments, with
// keys that are nowhere else, so it must not make room for values that compaction is about to remove.
//
// These are the segments of a round that is due, as after a hold or a pause. And they are the records of a copy until their
// tombstones have gone: a backup has values and tombstones that its original had removed long ago.
func Uncounted(v View, s Settings) (bytes int64) {
	p := Decide(v, s)
	unsettled := p.Dirty
	if waiting := waitsWithin(v.Ledger.Waiting, v.Start, v.Ledger.Cleaned); len(waiting) > 0 {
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
