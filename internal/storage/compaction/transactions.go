package compaction

import (
	"sort"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// span is the offset range of one transaction, from its first batch to its marker.
type span struct{ first, marker kafka.Offset }

// Transactions tracks which of the transactions that begin in the range of a compaction round were aborted, and
// which are still open. Their markers may lie anywhere below the high watermark. The zero value holds no
// transactions.
type Transactions struct {
	// Below is the offset at which the round ends. Transactions that begin at or after this offset are ignored.
	Below kafka.Offset
	// Aborted is the number of aborted transactions, each of which takes memory.
	Aborted int

	open    map[kafka.ProducerID]kafka.Offset
	aborted map[kafka.ProducerID][]span // each list is in offset order
}

// Note updates the open and aborted transactions with the next batch of the log.
func (t *Transactions) Note(batch []byte, h *record.Header) error {
	if !h.Attributes.Transactional() {
		return nil
	}
	if t.open == nil {
		t.open, t.aborted = map[kafka.ProducerID]kafka.Offset{}, map[kafka.ProducerID][]span{}
	}
	first, open := t.open[h.ProducerID]
	if !h.Attributes.Control() {
		if !open && h.BaseOffset < t.Below {
			t.open[h.ProducerID] = h.BaseOffset
		}
		return nil
	}
	marker, ok, err := record.BatchEndTxn(batch)
	if err != nil || !ok {
		return err
	}
	delete(t.open, h.ProducerID)
	if open && !marker.Commit {
		t.aborted[h.ProducerID] = append(t.aborted[h.ProducerID], span{first, h.BaseOffset})
		t.Aborted++
	}
	return nil
}

// Decided reports whether all tracked transactions have ended, so that the batches from the offset `next` on need
// not be read.
func (t *Transactions) Decided(next kafka.Offset) bool { return next >= t.Below && len(t.open) == 0 }

// Stable returns the first offset of the oldest open transaction, or `end` if no transaction is open below `end`.
func (t *Transactions) Stable(end kafka.Offset) kafka.Offset {
	for _, first := range t.open {
		end = min(end, first)
	}
	return end
}

// isAborted reports whether a batch holds records of an aborted transaction.
func (t *Transactions) isAborted(h *record.Header) bool {
	if !h.Attributes.Transactional() || h.Attributes.Control() {
		return false
	}
	list := t.aborted[h.ProducerID]
	i := sort.Search(len(list), func(i int) bool { return list[i].marker > h.BaseOffset })
	return i < len(list) && list[i].first <= h.BaseOffset
}

// isMarker reports whether a batch is a transaction marker. Other control batches are never removed.
func isMarker(h *record.Header) bool {
	return h.Attributes.Control() && h.Attributes.Transactional() && h.HasProducer()
}
