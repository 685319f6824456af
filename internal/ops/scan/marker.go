package scan

import (
	"cmp"
	"context"
	"time"
)

// Sought is the first marker of a producer epoch that a partition has from a time on.
type Sought struct {
	Partition int32
	Since     time.Time
	Producer  int64
	Epoch     int16
}

// FindMarker reads until that marker, or the end of the partition.
func FindMarker(ctx context.Context, l Leaders, s Sought) (marker Batch, found bool, _ error) {
	list := func(time int64) Listed { return l.List(ctx, []int32{s.Partition}, time)[s.Partition] }
	from, end := list(s.Since.UnixMilli()), list(timeEnd)
	if from.Err == nil && from.Offset < 0 { // the times of records are the producers' word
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
