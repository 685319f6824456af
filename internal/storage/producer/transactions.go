package producer

import (
	"cmp"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// transactions is the transaction state that a producer table keeps once its log has had a transaction.
type transactions struct {
	open []openTxn // the open transactions, ordered by first offset
	// ended lists the transactions whose markers may still be above the high watermark, with both offsets
	// ascending. A transaction that began later and ended earlier than another cannot hold back the LSO, and is
	// omitted.
	ended []endedTxn
	// gapEnd is the end offset of the last gap of lost records. The marker of a transaction that was open before
	// that offset may have been in the gap.
	gapEnd kafka.Offset
}

type openTxn struct {
	producer kafka.ProducerID
	first    kafka.Offset
	since    kafka.Timestamp
}

type endedTxn struct{ first, marker kafka.Offset }

// endedMax limits the list of ended transactions when Settle is not called, as during a replay. Beyond the limit
// the two oldest entries are merged, which can only hold back the LSO for longer.
const endedMax = 1024

func (x *transactions) search(first kafka.Offset) (int, bool) {
	return slices.BinarySearchFunc(x.open, first, func(o openTxn, first kafka.Offset) int { return cmp.Compare(o.first, first) })
}

// begin adds an open transaction. It returns false if another transaction already begins at that offset.
func (x *transactions) begin(o openTxn) bool {
	i, taken := x.search(o.first)
	if !taken {
		x.open = slices.Insert(x.open, i, o)
	}
	return !taken
}

func (x *transactions) end(first, marker kafka.Offset) {
	if i, found := x.search(first); found {
		x.open = slices.Delete(x.open, i, i+1)
	}
	for n := len(x.ended); n > 0 && x.ended[n-1].first >= first; n-- {
		x.ended = x.ended[:n-1]
	}
	if len(x.ended) == endedMax {
		x.ended[1].first = x.ended[0].first
		x.ended = x.ended[1:]
	}
	x.ended = append(x.ended, endedTxn{first, marker})
}

// settled returns the number of ended transactions whose markers are below the high watermark `high`.
func (x *transactions) settled(high kafka.Offset) int {
	n, _ := slices.BinarySearchFunc(x.ended, high, func(e endedTxn, high kafka.Offset) int { return cmp.Compare(e.marker, high) })
	return n
}

func (x *transactions) clone() *transactions {
	if x == nil {
		return nil
	}
	return &transactions{open: slices.Clone(x.open), ended: slices.Clone(x.ended), gapEnd: x.gapEnd}
}

// noteTransaction returns the table's transaction state, and creates that state when the log has its first
// transaction.
func (t *Table) noteTransaction() *transactions {
	if t.txns == nil {
		t.txns = &transactions{}
	}
	return t.txns
}

// HadTransactions reports whether the table has ever seen a transactional batch or a marker.
func (t *Table) HadTransactions() bool { return t.txns != nil }

// FirstOpenTxn returns the first offset of the oldest transaction that has no marker. The result `ok` is false if
// no transaction is open.
func (t *Table) FirstOpenTxn() (first kafka.Offset, ok bool) {
	if t.txns == nil || len(t.txns.open) == 0 {
		return 0, false
	}
	return t.txns.open[0].first, true
}

// FirstUnstable returns the first offset of the oldest transaction that has no marker below the high watermark;
// `ok` is false if there is none. The LSO must not pass this offset, because the next leader may lack an
// uncommitted marker, which would make the transaction open again.
func (t *Table) FirstUnstable(high kafka.Offset) (first kafka.Offset, ok bool) {
	if t.txns == nil {
		return 0, false
	}
	first, ok = t.FirstOpenTxn()
	if waiting := t.txns.ended[t.txns.settled(high):]; len(waiting) > 0 && (!ok || waiting[0].first < first) {
		return waiting[0].first, true
	}
	return first, ok
}

// Settle forgets the ended transactions whose markers are below the high watermark `high`.
func (t *Table) Settle(high kafka.Offset) {
	if t.txns != nil {
		t.txns.ended = slices.Delete(t.txns.ended, 0, t.txns.settled(high))
	}
}

// Open describes an open transaction, which has no marker in the log yet.
type Open struct {
	Producer kafka.ProducerID
	Epoch    kafka.ProducerEpoch
	First    kafka.Offset
	Since    kafka.Timestamp // the broker's time at the transaction's first batch, or when the table was loaded
}

// OpenTxns lists the transactions that have no marker yet, oldest first.
func (t *Table) OpenTxns() []Open {
	if t.txns == nil || len(t.txns.open) == 0 {
		return nil
	}
	list := make([]Open, len(t.txns.open))
	for i, o := range t.txns.open {
		list[i] = Open{Producer: o.producer, Epoch: t.get(o.producer).epoch, First: o.first, Since: o.since}
	}
	return list
}
