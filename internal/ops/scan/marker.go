package scan

import (
	"cmp"
	"context"
	"time"
)

// FindMarker reads a partition from a time on, until the first marker of a producer epoch or the end.
func FindMarker(ctx context.Context, l Leaders, partition int32, since time.Time, producer int64, epoch int16) (
	marker Batch, found bool, _ error) {
	one := []int32{partition}
	from, end := l.List(ctx, one, since.UnixMilli())[partition], l.List(ctx, one, timeEnd)[partition]
	if from.Err == nil && from.Offset < 0 { // the times of records are the producers' word
		from = l.List(ctx, one, timeStart)[partition]
	}
	if err := cmp.Or(from.Err, end.Err); err != nil {
		return marker, false, err
	}
	for at := from.Offset; at < end.Offset; {
		batches, err := fetchBatches(ctx, l, Fetch{Partition: partition, From: at, Bytes: fetchBytes})
		if err != nil {
			return marker, false, err
		}
		for i := range batches {
			b := &batches[i]
			if outcome := b.marker(); outcome != NoTransaction && int64(b.ProducerID) == producer && int16(b.ProducerEpoch) == epoch {
				return Batch{b.Header, b.bytes, outcome}, true, nil
			}
			at = b.end()
		}
	}
	return marker, false, nil
}
