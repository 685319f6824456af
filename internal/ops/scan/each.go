package scan

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/leaders"
)

// fetchBytes is the fetch size for reading a whole span.
const fetchBytes = 4 << 20

// Each calls `take` for every record in a span, including records of aborted and open transactions. A record is
// valid only during the call. Offsets that were deleted or recorded as lost are skipped without an error. After an
// error, `next` is the first offset that may not have been delivered. The batches after one that cannot be unpacked are still read.
func Each(ctx context.Context, l Leaders, s Span,
	take func(offset int64, r decode.Record, isAborted bool)) (next int64, firstErr error) {
	var u unpacker
	next = s.To
	for s.From < s.To {
		batches, err := fetchBatches(ctx, l, l.At(s.Partition, s.From, fetchBytes))
		if errors.Is(err, kerr.OffsetOutOfRange) {
			if start := l.List(ctx, []int32{s.Partition}, leaders.Start)[s.Partition]; start.Err == nil && start.Offset > s.From {
				s.From, err = start.Offset, nil
			}
		}
		if err != nil {
			return min(next, s.From), cmp.Or(firstErr, err)
		}
		for i := range batches {
			if err := u.eachWithin(&batches[i], s, take); err != nil && firstErr == nil {
				next, firstErr = s.From, err
			}
			s.From = batches[i].end()
		}
	}
	return next, firstErr
}

func (u *unpacker) eachWithin(b *batch, s Span, take func(int64, decode.Record, bool)) error {
	if b.base() >= s.To || b.IsGap() || b.Attributes.Control() || b.IsEmpty() {
		return nil
	}
	kind := u.each(b, func(r *rawRecord) bool {
		if at := int64(r.Offset); at >= s.From && at < s.To {
			take(at, r.toDecode(), b.outcome == Aborted)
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

// These limit the partitions of a sample, and for each partition the keys, the fetches and the bytes of a fetch.
const samplePartitions, sampleKeys, sampleFetches, sampleBytes = 8, 16, 4, 64 << 10

// SampleKeys calls `take` for the oldest keys of a few of the partitions. It skips tombstones, empty keys, aborted
// records, and partitions whose offsets are unknown if another has records. A key is valid only during the call.
func SampleKeys(ctx context.Context, l Leaders, partitions []int32, take func(partition int32, key []byte)) error {
	spans, problems := Begin(ctx, l, Start{Partitions: partitions})
	var u unpacker
	sampled := 0
	for _, s := range spans {
		if s.From == unknown {
			continue
		}
		if err := u.sample(ctx, l, s, take); err != nil {
			return fmt.Errorf("partition %d: %w", s.Partition, err)
		}
		if sampled++; sampled == samplePartitions {
			break
		}
	}
	if sampled == 0 && len(problems) > 0 {
		return fmt.Errorf("partition %d: %w", problems[0].Partition, problems[0].Err)
	}
	return nil
}

func (u *unpacker) sample(ctx context.Context, l Leaders, s Span, take func(int32, []byte)) error {
	keys := 0
	for fetches := 0; fetches < sampleFetches && keys == 0 && s.From < s.To; fetches++ {
		batches, err := fetchBatches(ctx, l, l.At(s.Partition, s.From, sampleBytes))
		if err != nil {
			return err
		}
		for i := 0; i < len(batches) && keys < sampleKeys && ctx.Err() == nil; i++ {
			b := &batches[i]
			if !b.IsGap() && !b.Attributes.Control() && !b.IsEmpty() && b.outcome != Aborted {
				u.each(b, func(r *rawRecord) bool {
					if int64(r.Offset) >= s.From && len(r.Key) > 0 && r.Value != nil {
						take(s.Partition, r.Key)
						keys++
					}
					return keys < sampleKeys
				})
			}
			s.From = b.end()
		}
	}
	return nil
}
