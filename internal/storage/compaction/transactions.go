package compaction

import (
	"sort"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// span are the batches of a producer from first up to its marker.
type span struct{ first, marker kafka.Offset }

// Transactions are those that begin in what a round cleans: which were aborted, and which are open.
// Their markers may come from anywhere below the high watermark. The zero value has none.
type Transactions struct {
	// Below is where the round ends: transactions that begin there or later are not noted.
	Below kafka.Offset
	// Aborted counts the aborted ones, which take memory.
	Aborted int

	open    map[kafka.ProducerID]kafka.Offset
	aborted map[kafka.ProducerID][]span // ascending
}

// Note tells of the next batch of the log.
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

// Decided reports whether no batch from an offset on can tell anything new.
func (t *Transactions) Decided(next kafka.Offset) bool { return next >= t.Below && len(t.open) == 0 }

// Stable is where the oldest open transaction begins, or end where none is open.
func (t *Transactions) Stable(end kafka.Offset) kafka.Offset {
	for _, first := range t.open {
		end = min(end, first)
	}
	return end
}

// isAborted reports whether a batch has records of an aborted transaction.
func (t *Transactions) isAborted(h *record.Header) bool {
	if !h.Attributes.Transactional() || h.Attributes.Control() {
		return false
	}
	list := t.aborted[h.ProducerID]
	i := sort.Search(len(list), func(i int) bool { return list[i].marker > h.BaseOffset })
	return i < len(list) && list[i].first <= h.BaseOffset
}

// isMarker reports whether a batch ends a transaction. Other control batches are never removed.
func isMarker(h *record.Header) bool {
	return h.Attributes.Control() && h.Attributes.Transactional() && h.HasProducer()
}
