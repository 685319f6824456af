package scan

import (
	"cmp"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/ops/leaders"
)

// MarkerQuery selects a transaction marker of a producer id and epoch in a partition. Since is the time after which
// the marker is expected.
type MarkerQuery struct {
	Partition int32
	Since     time.Time
	Producer  int64
	Epoch     int16
}

// FindMarker reads the partition until it finds the marker that s selects. It reads the records since s.Since first.
// It then reads the older records too, because the clock that stamped the marker may have been behind.
func FindMarker(ctx context.Context, l Leaders, s MarkerQuery) (marker Batch, found bool, err error) {
	list := func(time int64) kadm.ListedOffset { return l.List(ctx, []int32{s.Partition}, time)[s.Partition] }
	start, recent, end := list(leaders.Start), list(s.Since.UnixMilli()), list(leaders.End)
	if err := cmp.Or(start.Err, recent.Err, end.Err); err != nil {
		return marker, false, err
	}
	from := max(start.Offset, recent.Offset) // recent.Offset is -1 if no record is that recent.
	if marker, found, err = s.search(ctx, l, from, end.Offset); found || err != nil {
		return marker, found, err
	}
	return s.search(ctx, l, start.Offset, from)
}

// search reads the offsets [from, to) until it finds the marker.
func (s MarkerQuery) search(ctx context.Context, l Leaders, from, to int64) (marker Batch, found bool, _ error) {
	for at := from; at < to; {
		batches, err := fetchBatches(ctx, l, l.At(s.Partition, at, fetchBytes))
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
