package topicpages

import (
	"context"

	"holdfast/internal/console"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/serving/report"
)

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

// BytesWithStore returns the size of the listed partitions on all disks and in the store.
func (p topicPage) BytesWithStore() sum {
	total := p.Bytes
	for _, t := range p.Tier {
		total.add(t.StoredBytes, !t.IsAttached)
	}
	total.Missing += len(p.Rows) - len(p.Tier)
	return total
}

// storedSizes holds the size of each tiered topic in the store, by topic id.
type storedSizes map[string]sum

// storedSizesOf asks the controller for the sizes. The user needs DESCRIBE permission on the cluster.
func storedSizesOf(r *console.Request) (storedSizes, error) {
	return console.CachedIfReady(r, "stored sizes", listEvery, func(ctx context.Context) (storedSizes, error) {
		status, err := report.TieredRoute.Read(ctx, r.Reports())
		if err != nil || status.Tier == nil {
			return nil, err
		}
		sizes := storedSizes{}
		for _, t := range status.Tier.Topics {
			sizes[t.ID] = sum{Value: t.StoredBytes, Known: 1, Missing: t.Attached}
		}
		return sizes, nil
	})
}
