package scan

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Outcome is what has become of the transaction of a record.
type Outcome uint8

// The outcomes.
const (
	NoTransaction Outcome = iota
	Committed
	Aborted
	Open // the partition has no marker for it
	// Unstable is open, or ended by a marker that was not read: the leader tells only below the last stable offset.
	Unstable
)

// batch is a whole one with the right checksum.
type batch struct {
	record.Header
	bytes   []byte
	outcome Outcome
	held    bool // it lies behind the last stable offset
}

func (b *batch) base() int64 { return int64(b.BaseOffset) }
func (b *batch) end() int64  { return int64(b.End()) }

var errNothing = errors.New("its leader returns no records there at present")

// fetchBatches returns at least one batch that ends behind f.From.
func fetchBatches(ctx context.Context, l Leaders, f Fetch) ([]batch, error) {
	f.Committed = true
	got, err := l.Fetch(ctx, f)
	if err == nil && len(got.RecordBatches) == 0 { // nothing is left below the last stable offset
		f.Committed = false
		got, err = l.Fetch(ctx, f)
	}
	if err != nil {
		return nil, err
	}
	batches, err := split(got.RecordBatches)
	batches = slices.DeleteFunc(batches, func(b batch) bool { return b.end() <= f.From })
	if len(batches) == 0 { // what is corrupt behind good batches is met by the next fetch
		return nil, cmp.Or(err, errNothing)
	}
	if f.Committed {
		judgeStable(batches, got.AbortedTransactions)
	} else {
		judgeUnstable(batches, got)
	}
	return batches, nil
}

// Batch is a whole one with the right checksum.
type Batch struct {
	record.Header
	Bytes   []byte
	Outcome Outcome
}

// FetchBatches is for readers that need whole records. It returns at least one batch that ends behind f.From.
func FetchBatches(ctx context.Context, l Leaders, f Fetch) (list []Batch, _ error) {
	batches, err := fetchBatches(ctx, l, f)
	for _, b := range batches {
		list = append(list, Batch{b.Header, b.bytes, b.outcome})
	}
	return list, err
}

// split returns the batches before the first that is corrupt. An answer may end with a part of one.
func split(b []byte) (batches []batch, err error) {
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

// marker is the outcome that a batch gives to the transaction of its producer; NoTransaction: it is no marker.
func (b *batch) marker() Outcome {
	if !b.Attributes.Control() || b.Attributes.Compression() != record.None {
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

// judgeStable is for batches below the last stable offset. The leader names where each aborted transaction
// begins; it lasts until the next marker of its producer.
func judgeStable(batches []batch, aborted []kmsg.FetchResponseTopicPartitionAbortedTransaction) {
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

// judgeUnstable has only the markers among the batches to go by.
func judgeUnstable(batches []batch, got *kmsg.FetchResponseTopicPartition) {
	unmarked := Unstable
	if batches[len(batches)-1].end() >= got.HighWatermark {
		unmarked = Open
	}
	next := map[kafka.ProducerID]Outcome{}
	for i := len(batches) - 1; i >= 0; i-- {
		b := &batches[i]
		b.held = b.base() >= got.LastStableOffset
		switch {
		case b.Attributes.Control():
			b.outcome = b.marker()
			next[b.ProducerID] = cmp.Or(b.outcome, Unstable)
		case !b.Attributes.Transactional():
		case !b.held: // it has ended since the first fetch
			b.outcome = cmp.Or(next[b.ProducerID], Unstable)
		case b.base() == got.LastStableOffset: // it is what holds that offset back
			b.outcome = cmp.Or(next[b.ProducerID], Open)
		default:
			b.outcome = cmp.Or(next[b.ProducerID], unmarked)
		}
	}
}
