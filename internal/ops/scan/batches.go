package scan

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops/leaders"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Outcome is the state of the transaction that a record belongs to.
type Outcome uint8

// These are the possible transaction outcomes of a record.
const (
	NoTransaction Outcome = iota
	Committed
	Aborted
	Open // Open means that the partition has no marker for the transaction yet.
	// Unstable means that the transaction is either open or ended by a marker that was not read. The leader reports
	// aborted transactions only below the last stable offset.
	Unstable
)

// batch is a complete record batch whose checksum has been verified.
type batch struct {
	record.Header
	bytes   []byte
	outcome Outcome
	pastLSO bool // pastLSO is true if the batch is at or after the last stable offset.
}

func (b *batch) base() int64 { return int64(b.BaseOffset) }
func (b *batch) end() int64  { return int64(b.End()) }

// fetchAll fetches with read_committed, which reveals the outcomes of transactions. The fetches that find nothing below
// the last stable offset are repeated with read_uncommitted, and returned.
func fetchAll(ctx context.Context, l Leaders, wait time.Duration, list ...*leaders.Fetch) (unstable []*leaders.Fetch) {
	l.Fetch(ctx, true, wait, list...)
	unstable = slices.DeleteFunc(slices.Clone(list), func(f *leaders.Fetch) bool { return f.Err != nil || len(f.Got.RecordBatches) > 0 })
	l.Fetch(ctx, false, wait, unstable...)
	return unstable
}

// batchesOf returns the batches that fetchAll has received for f, with their transaction outcomes. On success it
// returns at least one batch that ends after f.From.
func batchesOf(f *leaders.Fetch, unstable []*leaders.Fetch) ([]batch, error) {
	if f.Err != nil {
		return nil, f.Err
	}
	batches, err := splitBatches(f.Got.RecordBatches)
	batches = slices.DeleteFunc(batches, func(b batch) bool { return b.end() <= f.From })
	if len(batches) == 0 { // Corruption is reported only if no good batch precedes it. Otherwise the next fetch reports it.
		return nil, cmp.Or(err, leaders.ErrNotSent)
	}
	if slices.Contains(unstable, f) {
		setUnstableOutcomes(batches, &f.Got)
	} else {
		setStableOutcomes(batches, f.Got.AbortedTransactions)
	}
	return batches, nil
}

func fetchBatches(ctx context.Context, l Leaders, f *leaders.Fetch) ([]batch, error) {
	return batchesOf(f, fetchAll(ctx, l, leaders.DownloadWait, f))
}

// Batch is a complete record batch with a verified checksum, and its transaction outcome.
type Batch struct {
	record.Header
	Bytes   []byte
	Outcome Outcome
}

// FetchBatches fetches batches for callers that need complete, unclipped records. On success it returns at least
// one batch that ends after f.From.
func FetchBatches(ctx context.Context, l Leaders, f *leaders.Fetch) (list []Batch, _ error) {
	batches, err := fetchBatches(ctx, l, f)
	for _, b := range batches {
		list = append(list, Batch{b.Header, b.bytes, b.outcome})
	}
	return list, err
}

// splitBatches parses the batches of a fetch response, up to the first corrupt batch. It ignores a partial batch at
// the end, which fetch responses may contain.
func splitBatches(b []byte) (batches []batch, err error) {
	for len(b) >= record.HeaderSize {
		h, err := record.ParseHeader(b)
		if err != nil {
			return batches, err
		}
		if h.Size() > len(b) {
			break
		}
		if err := record.Verify(b[:h.Size()]); err != nil {
			return batches, err
		}
		batches, b = append(batches, batch{Header: h, bytes: b[:h.Size()]}), b[h.Size():]
	}
	return batches, nil
}

// marker returns Committed or Aborted if the batch is a transaction marker, and NoTransaction otherwise.
func (b *batch) marker() Outcome {
	if !b.Attributes.Control() || b.IsSyntheticMarker() || b.Attributes.Compression() != record.None {
		return NoTransaction
	}
	switch m, ok, err := record.BatchEndTxn(b.bytes); {
	case err != nil || !ok:
		return NoTransaction
	case m.Commit:
		return Committed
	}
	return Aborted
}

// setStableOutcomes sets the transaction outcomes of batches below the last stable offset. The leader lists the
// first offset of each aborted transaction, which extends to its producer's next marker.
func setStableOutcomes(batches []batch, aborted []kmsg.FetchResponseTopicPartitionAbortedTransaction) {
	slices.SortFunc(aborted, func(x, y kmsg.FetchResponseTopicPartitionAbortedTransaction) int {
		return cmp.Compare(x.FirstOffset, y.FirstOffset)
	})
	aborting := map[kafka.ProducerID]bool{}
	for i := range batches {
		b := &batches[i]
		for ; len(aborted) > 0 && aborted[0].FirstOffset < b.end(); aborted = aborted[1:] {
			aborting[kafka.ProducerID(aborted[0].ProducerID)] = true
		}
		switch {
		case b.Attributes.Control():
			if b.outcome = b.marker(); b.outcome == Aborted {
				delete(aborting, b.ProducerID)
			}
		case !b.Attributes.Transactional():
		case aborting[b.ProducerID]:
			b.outcome = Aborted
		default:
			b.outcome = Committed
		}
	}
}

// setUnstableOutcomes sets the transaction outcomes of batches fetched with read_uncommitted. It can use only the
// markers among those batches.
func setUnstableOutcomes(batches []batch, got *kmsg.FetchResponseTopicPartition) {
	unmarked := Unstable
	if batches[len(batches)-1].end() >= got.HighWatermark {
		unmarked = Open
	}
	next := map[kafka.ProducerID]Outcome{}
	for i := len(batches) - 1; i >= 0; i-- {
		b := &batches[i]
		b.pastLSO = b.base() >= got.LastStableOffset
		switch {
		case b.Attributes.Control():
			b.outcome = b.marker()
			next[b.ProducerID] = cmp.Or(b.outcome, Unstable)
		case !b.Attributes.Transactional():
		case !b.pastLSO: // The transaction has ended since the first fetch.
			b.outcome = cmp.Or(next[b.ProducerID], Unstable)
		case b.base() == got.LastStableOffset: // This transaction is holding back the last stable offset.
			b.outcome = cmp.Or(next[b.ProducerID], Open)
		default:
			b.outcome = cmp.Or(next[b.ProducerID], unmarked)
		}
	}
}
