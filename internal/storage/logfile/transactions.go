package logfile

import (
	"cmp"
	"encoding/binary"
	"slices"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/journal"
)

// Transaction describes the part of a transaction that lies in one segment.
type Transaction struct {
	Producer kafka.ProducerID
	First    kafka.Offset // the offset of the first batch in this segment, or NoOffset if only the marker is here
	Marker   kafka.Offset // the marker's offset, or NoOffset if the transaction is open at the end of the segment
	Commit   bool
}

// TransactionList is the content of a segment's transaction index. It is derived from that segment's batches alone,
// so compacting or repairing another segment cannot invalidate it.
type TransactionList struct {
	// Ended lists, in marker order, the aborted transactions that have batches in this segment. It also has each
	// producer's first marker, which ends any transaction that earlier segments left open.
	Ended []Transaction
	// Open lists the transactions that have no marker in this segment, ordered by their first batch.
	Open []Transaction
}

// Equal reports whether two lists have the same entries.
func (l TransactionList) Equal(other TransactionList) bool {
	return slices.Equal(l.Ended, other.Ended) && slices.Equal(l.Open, other.Open)
}

// TransactionIndex is a TransactionList that can be extended and searched. The zero value is the index of an empty
// segment.
type TransactionIndex struct {
	list         TransactionList
	firstCommits map[kafka.ProducerID]bool         // true if the producer's first marker in the segment is a commit
	open         map[kafka.ProducerID]kafka.Offset // the first offset of each transaction in list.Open
	// the largest distance in offsets from an aborted transaction's first batch to its marker
	longest kafka.Offset
}

// NewTransactionIndex builds a searchable index from a TransactionList.
func NewTransactionIndex(list TransactionList) *TransactionIndex {
	x := &TransactionIndex{}
	for _, t := range list.Ended {
		x.addEnded(t)
	}
	for _, t := range list.Open {
		x.addOpen(t.Producer, t.First)
	}
	return x
}

// MarkerOf returns the transaction marker in a batch whose checksum has been verified. The result `ok` is false if
// the batch is not a valid marker.
func MarkerOf(h *record.Header, batch []byte) (marker record.EndTxn, ok bool) {
	if !h.Attributes.Control() || !h.Attributes.Transactional() {
		return record.EndTxn{}, false
	}
	marker, ok, err := record.BatchEndTxn(batch)
	return marker, ok && err == nil
}

// Note updates the index with the next batch of the segment.
func (x *TransactionIndex) Note(h *record.Header, batch []byte) {
	if h.Attributes.Transactional() && !h.Attributes.Control() {
		x.addOpen(h.ProducerID, h.BaseOffset)
	}
	marker, ok := MarkerOf(h, batch)
	if !ok {
		return
	}
	t := Transaction{Producer: h.ProducerID, First: kafka.NoOffset, Marker: h.BaseOffset, Commit: marker.Commit}
	if first, open := x.open[t.Producer]; open {
		t.First = first
		i := slices.IndexFunc(x.list.Open, func(o Transaction) bool { return o.Producer == t.Producer })
		x.list.Open = slices.Delete(x.list.Open, i, i+1)
		delete(x.open, t.Producer)
	}
	if _, seen := x.firstCommits[t.Producer]; !seen || t.hidesRecords() {
		x.addEnded(t)
	}
}

func (t Transaction) hidesRecords() bool { return !t.Commit && t.First != kafka.NoOffset }

func (x *TransactionIndex) addEnded(t Transaction) {
	x.list.Ended = append(x.list.Ended, t)
	if t.hidesRecords() {
		x.longest = max(x.longest, t.Marker-t.First)
	}
	if _, seen := x.firstCommits[t.Producer]; seen {
		return
	}
	if x.firstCommits == nil {
		x.firstCommits = map[kafka.ProducerID]bool{}
	}
	x.firstCommits[t.Producer] = t.Commit
}

func (x *TransactionIndex) addOpen(id kafka.ProducerID, first kafka.Offset) {
	if _, open := x.open[id]; open {
		return
	}
	if x.open == nil {
		x.open = map[kafka.ProducerID]kafka.Offset{}
	}
	x.open[id] = first
	x.list.Open = append(x.list.Open, Transaction{Producer: id, First: first, Marker: kafka.NoOffset})
}

// List returns a snapshot of the index, which later batches do not change.
func (x *TransactionIndex) List() TransactionList {
	return TransactionList{Ended: slices.Clip(x.list.Ended), Open: slices.Clone(x.list.Open)}
}

// Size returns the size in bytes that the index has as a file.
func (x *TransactionIndex) Size() int {
	return sealSize + transactionsHeadSize + (len(x.list.Ended)+len(x.list.Open))*transactionSize
}

// Memory returns the approximate heap size of the index in bytes.
func (x *TransactionIndex) Memory() int {
	const entryBytes, keyBytes = 32, 40
	return (cap(x.list.Ended)+cap(x.list.Open))*entryBytes + (len(x.firstCommits)+len(x.open))*keyBytes
}

// Within returns the transactions that overlap the offsets [from, to) and are not known to be committed. These are
// the transactions aborted in this segment, and those that end in a later segment.
func (x *TransactionIndex) Within(from, to kafka.Offset) (found []Transaction) {
	i, _ := slices.BinarySearchFunc(x.list.Ended, from, func(t Transaction, at kafka.Offset) int { return cmp.Compare(t.Marker, at) })
	for _, t := range x.list.Ended[i:] {
		if t.Marker-x.longest >= to {
			break
		}
		if t.hidesRecords() && t.First < to {
			found = append(found, t)
		}
	}
	for _, t := range x.list.Open {
		if t.First >= to {
			break
		}
		found = append(found, t)
	}
	return found
}

// FirstMarker reports whether the producer's first marker in the segment is a commit. The result `ok` is false if
// the segment has no marker of that producer.
func (x *TransactionIndex) FirstMarker(id kafka.ProducerID) (commit, ok bool) {
	commit, ok = x.firstCommits[id]
	return commit, ok
}

// CutSuffix returns the index that remains after the segment is truncated to the offset `end`. The caller passes in
// `begun` the transactions that began in the segment and are open at `end`, because the index omits those that were
// committed later.
func (x *TransactionIndex) CutSuffix(end kafka.Offset, begun []Transaction) *TransactionIndex {
	list := TransactionList{Open: slices.Clone(begun)}
	for _, t := range slices.Concat(x.list.Ended, x.list.Open) {
		switch {
		case t.Marker != kafka.NoOffset && t.Marker < end:
			list.Ended = append(list.Ended, t)
		case t.First != kafka.NoOffset && t.First < end:
			list.Open = append(list.Open, t)
		}
	}
	slices.SortFunc(list.Open, func(a, b Transaction) int { return cmp.Compare(a.First, b.First) })
	return NewTransactionIndex(list)
}

// Covered identifies the batches from which a transaction index was built: the first Size bytes of a segment, with
// the offsets [Base, End).
type Covered struct {
	Key       journal.Key
	Base, End kafka.Offset
	Size      int64
}

const (
	transactionsMagic    = "HFtx"
	transactionsHeadSize = 24 + 3*8
	transactionSize      = 3*8 + 1
)

// Encode returns the content of the transaction index file for the batches that `of` describes.
func (l TransactionList) Encode(of Covered) []byte {
	return seal(transactionsMagic, func(dst []byte) []byte {
		dst = appendKey(dst, of.Key)
		for _, v := range [...]int64{int64(of.Base), int64(of.End), of.Size} {
			dst = binary.BigEndian.AppendUint64(dst, uint64(v))
		}
		for _, t := range slices.Concat(l.Ended, l.Open) {
			for _, v := range [...]int64{int64(t.Producer), int64(t.First), int64(t.Marker)} {
				dst = binary.BigEndian.AppendUint64(dst, uint64(v))
			}
			commit := byte(0)
			if t.Commit {
				commit = 1
			}
			dst = append(dst, commit)
		}
		return dst
	})
}

func decodeTransactions(raw []byte) (list TransactionList, of Covered, err error) {
	body, err := unseal(transactionsMagic, raw)
	if err != nil {
		return list, of, err
	}
	if len(body) < transactionsHeadSize || (len(body)-transactionsHeadSize)%transactionSize != 0 {
		return list, of, Corrupt("", int64(len(raw)), ErrTruncated, "%d bytes", len(raw))
	}
	f := fields{body}
	of = Covered{Key: f.key(), Base: kafka.Offset(f.i64()), End: kafka.Offset(f.i64()), Size: f.i64()}
	if of.Base < 0 || of.End < of.Base || of.Size < 0 {
		return list, of, Corrupt("", sealHeaderSize, ErrContent, "segment [%d, %d) of %d bytes", of.Base, of.End, of.Size)
	}
	for len(f.b) > 0 {
		at := int64(sealHeaderSize + len(body) - len(f.b))
		t := Transaction{Producer: kafka.ProducerID(f.i64()), First: kafka.Offset(f.i64()), Marker: kafka.Offset(f.i64())}
		result := f.b[0]
		f.b, t.Commit = f.b[1:], result == 1
		if result > 1 || !list.mayFollow(t, of) {
			return list, of, Corrupt("", at, ErrContent, "producer %d from %d to %d", t.Producer, t.First, t.Marker)
		}
		if t.Marker == kafka.NoOffset {
			list.Open = append(list.Open, t)
		} else {
			list.Ended = append(list.Ended, t)
		}
	}
	return list, of, nil
}

// mayFollow reports whether t is valid as the next entry of the index file, given its offsets and the required
// order.
func (l TransactionList) mayFollow(t Transaction, of Covered) bool {
	inside := func(o kafka.Offset) bool { return o >= of.Base && o < of.End }
	if t.Marker == kafka.NoOffset {
		return inside(t.First) && !t.Commit && (len(l.Open) == 0 || l.Open[len(l.Open)-1].First < t.First)
	}
	return inside(t.Marker) && (t.First == kafka.NoOffset || inside(t.First) && t.First < t.Marker) &&
		len(l.Open) == 0 && (len(l.Ended) == 0 || l.Ended[len(l.Ended)-1].Marker < t.Marker)
}

// ReadTransactions reads and verifies a transaction index file. It also returns which batches the index covers.
func ReadTransactions(fsys vfs.FS, name string) (TransactionList, Covered, error) {
	b, err := vfs.ReadFile(fsys, name, SegmentBytesMax)
	if err != nil {
		return TransactionList{}, Covered{}, err
	}
	list, of, err := decodeTransactions(b)
	return list, of, InFile(name, err)
}
