package mirror

import (
	"cmp"
	"iter"
	"math"
	"slices"

	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// batch is a fetched record batch that is complete and has a valid checksum.
type batch struct {
	record.Header
	bytes []byte
	// abortedOrMarker is true for an aborted batch or a transaction marker. Such a batch takes up offsets, but a
	// read_committed consumer sees no record in it.
	abortedOrMarker bool
}

// batchesOf iterates over the complete batches of a fetch response. The iteration ends after the first error.
func batchesOf(data []byte, aborted []mirrorsource.Aborted) iter.Seq2[batch, *mirrorsource.Error] {
	return func(yield func(batch, *mirrorsource.Error) bool) {
		aborts := newAbortTracker(aborted)
		for end := kafka.Offset(0); len(data) > 0; {
			b, err := firstBatch(data)
			if err == nil && b.bytes != nil && b.BaseOffset < end {
				err = mirrorsource.Errorf(mirrorsource.Corrupt, "the batch at offset %d lies before the one in front of it", b.BaseOffset)
			}
			if err != nil {
				yield(batch{}, err)
			}
			if err != nil || b.bytes == nil {
				return
			}
			data, end = data[len(b.bytes):], b.End()
			if b.IsSyntheticMarker() { // Nobody has written it: the source stores an empty batch at this offset.
				b.bytes, b.Header = record.Filler(nil, b.BaseOffset, end)
			}
			b.abortedOrMarker = aborts.isAbortedOrMarker(b)
			if !yield(b, nil) {
				return
			}
		}
	}
}

// firstBatch parses and verifies the first batch in data. If that batch is incomplete, the result has nil bytes and
// there is no error.
func firstBatch(data []byte) (batch, *mirrorsource.Error) {
	if record.IsOldFormat(data) {
		return batch{},
			mirrorsource.Errorf(mirrorsource.OldFormat, "the source has messages in a format from before Kafka 0.11, which Holdfast "+
				"does not store; raise message.format.version there and let retention delete them, or copy it with MirrorMaker 2")
	}
	if len(data) < record.HeaderSize {
		return batch{}, nil
	}
	h, err := record.ParseHeader(data)
	if err == nil && len(data) < h.Size() {
		return batch{}, nil
	}
	if err == nil {
		err = record.Verify(data[:h.Size()])
	}
	switch {
	case err != nil:
		return batch{}, mirrorsource.Errorf(mirrorsource.Corrupt, "%v", err)
	case h.Attributes.Compression() > record.Zstd, int64(h.Count) > int64(h.LastOffsetDelta)+1, h.LastOffsetDelta == math.MaxInt32:
		return batch{}, mirrorsource.Errorf(mirrorsource.Corrupt, "the batch at offset %d has an unknown codec, or a wrong count",
			h.BaseOffset)
	}
	return batch{Header: h, bytes: data[:h.Size()]}, nil
}

// abortTracker tracks the aborted transactions of a fetch response, as a read_committed consumer does.
type abortTracker struct {
	pending []mirrorsource.Aborted // aborted transactions not reached yet, sorted by first offset
	open    map[kafka.ProducerID]bool
}

func newAbortTracker(list []mirrorsource.Aborted) *abortTracker {
	return &abortTracker{pending: slices.SortedFunc(slices.Values(list),
		func(a, b mirrorsource.Aborted) int { return cmp.Compare(a.First, b.First) })}
}

func (a *abortTracker) isAbortedOrMarker(b batch) bool {
	for ; len(a.pending) > 0 && a.pending[0].First < b.End(); a.pending = a.pending[1:] {
		if a.open == nil {
			a.open = map[kafka.ProducerID]bool{}
		}
		a.open[a.pending[0].Producer] = true
	}
	if !b.Attributes.Control() {
		return b.Attributes.Transactional() && a.open[b.ProducerID]
	}
	if marker, ok, err := record.BatchEndTxn(b.bytes); err == nil && ok && !marker.Commit {
		delete(a.open, b.ProducerID)
	}
	return true
}

// AppendBuffer holds batches with contiguous offsets that are ready to be appended to the mirror's log. The buffer
// can be reused after Reset.
type AppendBuffer struct {
	Batches []byte
	Headers []record.Header
}

// Reset empties the buffer and keeps its allocated memory.
func (c *AppendBuffer) Reset() { c.Batches, c.Headers = c.Batches[:0], c.Headers[:0] }

// fillersMax limits how many fillers (batches without records) one AppendBuffer gets for one offset gap. Each
// filler may need a segment of its own.
const fillersMax = 16

// fill adds fillers (batches without records) for the offsets [from, to), and returns the offset after the last
// filler. The result is below `to` if fillersMax was reached.
func (c *AppendBuffer) fill(from, to kafka.Offset) kafka.Offset {
	for n := 0; from < to && n < fillersMax; n++ {
		var h record.Header
		c.Batches, h = record.Filler(c.Batches, from, to)
		c.Headers, from = append(c.Headers, h), h.End()
	}
	return from
}

// Add appends the batches of the fetch response f, starting at the offset `from`, and returns the offset after the
// last appended batch. After an error, the buffer still holds the batches that preceded the error.
func (c *AppendBuffer) Add(from kafka.Offset, f mirrorsource.Fetched) (kafka.Offset, *mirrorsource.Error) {
	arrived := from // The offsets from the end of the buffer up to `arrived` are known to contain no committed record.
	var failed *mirrorsource.Error
	for b, err := range batchesOf(f.Batches, f.Aborted) {
		if failed = err; err != nil || b.End() <= from {
			continue
		}
		// The batch straddles `from`. For example, the source's log starts at 105, and the source sends a batch
		// with offsets 100 to 109.
		if b.BaseOffset < from && !b.abortedOrMarker && !b.IsEmpty() {
			if b, failed = restOf(b, from); failed != nil {
				break
			}
		}
		if b.IsEmpty() || b.abortedOrMarker && (!b.IsGap() || b.BaseOffset < from) {
			arrived = b.End()
			continue
		}
		if from = c.fill(from, b.BaseOffset); from < b.BaseOffset {
			return from, nil
		}
		at := len(c.Batches)
		c.Batches = append(c.Batches, b.bytes...)
		c.Headers = append(c.Headers, record.StripProducer(c.Batches[at:], b.Header))
		from, arrived = b.End(), b.End()
	}
	return c.fill(from, arrived), failed
}

func restOf(b batch, from kafka.Offset) (batch, *mirrorsource.Error) {
	rest, err := record.AppendSuffix(nil, b.bytes, b.Header, from)
	if err != nil {
		return batch{}, mirrorsource.Errorf(mirrorsource.Corrupt, "%v", err)
	}
	return firstBatch(rest)
}
