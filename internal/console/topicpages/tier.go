package topicpages

import "holdfast/internal/copying/archivecall"

// tierRow says where the records of a tiered partition are, according to its leader.
type tierRow struct {
	archivecall.TieredPartition
	Index                 int32
	LocalBytes            int64
	Evicted               int64 // Evicted counts the offsets that only the store has.
	LocalLast, StoredLast int64 // LocalLast and StoredLast are the last offsets, or -1 if there are none.
}

// tierRows returns a row for each tiered partition whose leader has reported.
func tierRows(partitions ...partition) (rows []tierRow) {
	last := func(from, to int64) int64 {
		if to <= from {
			return unknown
		}
		return to - 1
	}
	for _, p := range partitions {
		if p.Lead != nil && p.Lead.Tier != nil {
			t := *p.Lead.Tier
			rows = append(rows, tierRow{TieredPartition: t, Index: p.Index, LocalBytes: p.Lead.Bytes,
				Evicted: max(0, int64(t.LocalStart)-p.Start), LocalLast: last(int64(t.LocalStart), p.HighWatermark),
				StoredLast: last(int64(t.StoredStart), int64(t.StoredEnd))})
		}
	}
	return rows
}
