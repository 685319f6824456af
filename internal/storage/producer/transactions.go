package producer

import (
	"cmp"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// transactions is what a table keeps beside its entries once its log has had a transaction.
type transactions struct {
	open []opened // by first offset
	// ended are transactions whose markers may not be committed yet. Both offsets ascend: one that
	// began later and ended earlier than another holds no reader back, and is left out.
	ended []ended
	// gapEnd is the end of the last gap. A transaction that is open since before it may have had its marker there.
	gapEnd kafka.Offset
}

type opened struct {
	producer kafka.ProducerID
	first    kafka.Offset
	since    kafka.Timestamp
}

type ended struct{ first, marker kafka.Offset }

// endedMax bounds the ended transactions of a table that nobody settles, as in a replay. Past it
// the two oldest count as one, which can only hold readers back for longer.
const endedMax = 1024

func (x *transactions) place(first kafka.Offset) (int, bool) {
	return slices.BinarySearchFunc(x.open, first, func(o opened, first kafka.Offset) int { return cmp.Compare(o.first, first) })
}

// begin adds an open transaction. It reports false if another one begins at that offset.
func (x *transactions) begin(o opened) bool {
	i, taken := x.place(o.first)
	if !taken {
		x.open = slices.Insert(x.open, i, o)
	}
	return !taken
}

func (x *transactions) end(first, marker kafka.Offset) {
	if i, found := x.place(first); found {
		x.open = slices.Delete(x.open, i, i+1)
	}
	for n := len(x.ended); n > 0 && x.ended[n-1].first >= first; n-- {
		x.ended = x.ended[:n-1]
	}
	if len(x.ended) == endedMax {
		x.ended[1].first = x.ended[0].first
		x.ended = x.ended[1:]
	}
	x.ended = append(x.ended, ended{first, marker})
}

// settled is how many of the ended transactions have their markers below high.
func (x *transactions) settled(high kafka.Offset) int {
	n, _ := slices.BinarySearchFunc(x.ended, high, func(e ended, high kafka.Offset) int { return cmp.Compare(e.marker, high) })
	return n
}

func (x *transactions) clone() *transactions {
	if x == nil {
		return nil
	}
	return &transactions{open: slices.Clone(x.open), ended: slices.Clone(x.ended), gapEnd: x.gapEnd}
}

// noteTransaction records that the log has had a transaction.
func (t *Table) noteTransaction() *transactions {
	if t.txns == nil {
		t.txns = &transactions{}
	}
	return t.txns
}

// HadTransactions reports whether the table has ever seen a transactional batch or a marker.
func (t *Table) HadTransactions() bool { return t.txns != nil }

// FirstOpenTxn is the lowest base offset of a transaction without a marker; ok is false
// where there is none.
func (t *Table) FirstOpenTxn() (first kafka.Offset, ok bool) {
	if t.txns == nil || len(t.txns.open) == 0 {
		return 0, false
	}
	return t.txns.open[0].first, true
}

// FirstUnstable is the lowest base offset of a transaction that has no marker below the high
// watermark; ok is false where there is none. The last stable offset cannot pass it: the next
// leader may lack a marker that is not committed, and the records would be undecided again.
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

// Settle forgets the transactions whose markers are below a high watermark.
func (t *Table) Settle(high kafka.Offset) {
	if t.txns != nil {
		t.txns.ended = slices.Delete(t.txns.ended, 0, t.txns.settled(high))
	}
}

// Open is a transaction without a marker.
type Open struct {
	Producer kafka.ProducerID
	Epoch    kafka.ProducerEpoch
	First    kafka.Offset
	Since    kafka.Timestamp // our clock at its first batch, or when the table was loaded
}

// OpenTxns lists the transactions without a marker, the oldest first.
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
