package scan

import (
	"cmp"
	"context"
	"time"
)

// MarkerQuery selects the first transaction marker of a producer id and epoch in a partition, starting at the time
// Since.
type MarkerQuery struct {
	Partition int32
	Since     time.Time
	Producer  int64
	Epoch     int16
}

// FindMarker reads the partition until it finds the marker that s selects, or reaches the end.
func FindMarker(ctx context.Context, l Leaders, s MarkerQuery) (marker Batch, found bool, _ error) {
	list := func(time int64) ListedOffset { return l.List(ctx, []int32{s.Partition}, time)[s.Partition] }
	from, end := list(s.Since.UnixMilli()), list(timeEnd)
	// No record is that recent, but producers set the timestamps, so search from the start.
	if from.Err == nil && from.Offset < 0 {
		from = list(timeStart)
	}
	if err := cmp.Or(from.Err, end.Err); err != nil {
		return marker, false, err
	}
	for at := from.Offset; at < end.Offset; {
		batches, err := fetchBatches(ctx, l, Fetch{Partition: s.Partition, From: at, Bytes: fetchBytes})
		if err != nil {
			return marker, false, err
		}
		for i := range batches {
			b := &batches[i]
			if outcome := b.marker(); outcome != NoTransaction && int64(b.ProducerID) == s.Producer && int16(b.ProducerEpoch) == s.Epoch {
				return Batch{b.Header, b.bytes, outcome}, true, nil
			}
			at = b.end()
		}
	}
	return marker, false, nil
}
