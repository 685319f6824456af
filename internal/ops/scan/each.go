package scan

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/ops/decode"
)

// fetchBytes is the fetch size for reading a whole span.
const fetchBytes = 4 << 20

// Each calls `take` for every record in a span, including records of aborted and open transactions. A record is
// valid only during the call. Offsets that were deleted or recorded as lost are skipped without an error. After an
// error, `next` is the first offset that may not have been delivered.
func Each(ctx context.Context, l Leaders, s Span, take func(offset int64, r decode.Record)) (next int64, _ error) {
	var u unpacker
	for s.From < s.To {
		batches, err := fetchBatches(ctx, l, Fetch{Partition: s.Partition, From: s.From, Bytes: fetchBytes})
		if errors.Is(err, kerr.OffsetOutOfRange) {
			if start := l.List(ctx, []int32{s.Partition}, timeStart)[s.Partition]; start.Err == nil && start.Offset > s.From {
				s.From, err = start.Offset, nil
			}
		}
		if err != nil {
			return s.From, err
		}
		for i := range batches {
			if err := u.eachWithin(&batches[i], s, take); err != nil {
				return s.From, err
			}
			s.From = batches[i].end()
		}
	}
	return s.To, nil
}

func (u *unpacker) eachWithin(b *batch, s Span, take func(int64, decode.Record)) error {
	if b.base() >= s.To || b.IsGap() || b.Attributes.Control() || b.IsEmpty() {
		return nil
	}
	kind := u.each(b, func(r *rawRecord) bool {
		if at := int64(r.Offset); at >= s.From && at < s.To {
			take(at, r.toDecode())
		}
		return true
	})
	if kind == TooLarge {
		return fmt.Errorf("a batch unpacks to more than %d MiB", UnpackedMax>>20)
	}
	if kind != Data {
		return errors.New("a batch is malformed")
	}
	return nil
}
