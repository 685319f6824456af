package producer

import (
	"encoding/binary"

	"holdfast/internal/protocol/kafka"
)

// The window, version 1, big-endian. It belongs to one offset of the log, as a
// .snapshot file does, and holds all that the table knows of the log below it:
//
//	 0  version    int16  1
//	 2  crc        uint32 CRC32C of everything from byte 6 on
//	 6  end        int64  the offset that the table reflects
//	14  forgotten  int64  highest producer id that was forgotten; -1: none
//	22  count      int32
//	26  count times, the most silent producer first:
//	      producer id               int64
//	      producer epoch            int16
//	      timestamp                 int64
//	      coordinator epoch         int32  -1: no marker yet
//	      current txn first offset  int64  -1: no transaction is open
//	      batches                   uint8  0 to 5, then that many times, oldest first:
//	        last sequence  int32
//	        last offset    int64
//	        offset delta   int32
//	        timestamp      int64
//
// Version 2 is that of a log that has had a transaction. After the producers it has
// the end of the last gap, and the transactions whose markers may not have been committed yet:
//
//	gap    int64, 0: there was none
//	count  int32, then that many times, both offsets ascending:
//	  first offset   int64
//	  marker offset  int64
//
// Version 3 has the addition of version 2 only if the log has had a transaction. Each batch has two more fields:
//
//	is known  uint8   1 if the checksum is known, or else 0
//	checksum  uint32  the batch's CRC32C when it was first appended; 0 if that is unknown
const (
	windowVersion          = 1
	windowVersionTxn       = 2
	windowVersionChecksums = 3
	windowChecksumSize     = 5
	windowEndedSize        = 16
	windowCRCEnd           = 6
	windowHeaderSize       = 26
	windowEntrySize        = 31
	windowBatchSize        = 24
)

// EncodeWindow returns the whole table but the clock's part of it. It writes version 3.
// DecodeWindow gives a table that answers every Check as this one does.
func (t *Table) EncodeWindow() []byte {
	out := make([]byte, windowHeaderSize, t.windowSize())
	binary.BigEndian.PutUint16(out, windowVersionChecksums)
	binary.BigEndian.PutUint64(out[6:], uint64(t.end))
	binary.BigEndian.PutUint64(out[14:], uint64(t.forgotten))
	binary.BigEndian.PutUint32(out[22:], uint32(t.count))
	for e := t.first; e != nil; e = e.next {
		out = binary.BigEndian.AppendUint64(out, uint64(e.id))
		out = binary.BigEndian.AppendUint16(out, uint16(e.epoch))
		out = binary.BigEndian.AppendUint64(out, uint64(e.timestamp))
		out = binary.BigEndian.AppendUint32(out, uint32(e.coordinatorEpoch))
		out = binary.BigEndian.AppendUint64(out, uint64(e.txnFirst))
		out = append(out, e.count)
		for i := range e.count {
			b := e.batch(i)
			out = binary.BigEndian.AppendUint32(out, uint32(b.lastSequence))
			out = binary.BigEndian.AppendUint64(out, uint64(b.lastOffset))
			out = binary.BigEndian.AppendUint32(out, uint32(b.offsetDelta))
			out = binary.BigEndian.AppendUint64(out, uint64(b.timestamp))
			out = b.checksum.appendTo(out)
		}
	}
	if t.txns != nil {
		out = binary.BigEndian.AppendUint64(out, uint64(t.txns.gapEnd))
		out = binary.BigEndian.AppendUint32(out, uint32(len(t.txns.ended)))
		for _, e := range t.txns.ended {
			out = binary.BigEndian.AppendUint64(out, uint64(e.first))
			out = binary.BigEndian.AppendUint64(out, uint64(e.marker))
		}
	}
	sealCRC(out, windowCRCEnd)
	return out
}

func (c checksum) appendTo(out []byte) []byte {
	isKnown := byte(0)
	if c.isKnown {
		isKnown = 1
	}
	return binary.BigEndian.AppendUint32(append(out, isKnown), c.crc)
}

// windowSize is exact, because a checkpoint holds the windows of many partitions at once.
func (t *Table) windowSize() int {
	size := windowHeaderSize
	for e := t.first; e != nil; e = e.next {
		size += windowEntrySize + int(e.count)*(windowBatchSize+windowChecksumSize)
	}
	if t.txns != nil {
		size += 12 + len(t.txns.ended)*windowEndedSize
	}
	return size
}

// DecodeWindow reads what EncodeWindow wrote. Every producer counts as heard of
// at loadTime. Errors are *CorruptionError.
func DecodeWindow(b []byte, loadTime kafka.Timestamp) (*Table, error) {
	version := uint16(windowVersion)
	if len(b) >= 2 {
		version = min(max(binary.BigEndian.Uint16(b), windowVersion), windowVersionChecksums) // checkCRC refuses any other
	}
	if err := checkCRC(b, version, windowCRCEnd, windowHeaderSize); err != nil {
		return nil, err
	}
	t, batchSize := New(), windowBatchSize
	if version == windowVersionChecksums {
		batchSize += windowChecksumSize
	}
	t.end = kafka.Offset(binary.BigEndian.Uint64(b[6:]))
	t.forgotten = kafka.ProducerID(binary.BigEndian.Uint64(b[14:]))
	n := int(int32(binary.BigEndian.Uint32(b[22:])))
	if t.end < 0 || t.forgotten < kafka.NoProducerID || n < 0 || n > (len(b)-windowHeaderSize)/windowEntrySize {
		return nil, corrupt(windowCRCEnd, ErrContent, "end %d, forgotten %d, %d producers", t.end, t.forgotten, n)
	}
	p := windowHeaderSize
	for range n {
		e, size, ok := decodeWindowEntry(b[p:], batchSize, loadTime)
		if !ok {
			return nil, corrupt(p, ErrTruncated, "an entry does not fit")
		}
		if !e.sane(t.end) || !t.insert(e) {
			return nil, corrupt(p, ErrContent, "producer %d", e.id)
		}
		p += size
	}
	if version == windowVersionTxn || version == windowVersionChecksums && p != len(b) {
		if err := t.decodeEnded(b, p); err != nil {
			return nil, err
		}
	} else if p != len(b) {
		return nil, corrupt(p, ErrTruncated, "%d bytes after the last producer", len(b)-p)
	}
	return t, nil
}

// decodeEnded reads what version 2 has more, which fills b from position p on.
func (t *Table) decodeEnded(b []byte, p int) error {
	size := len(b) - p - 12
	if size < 0 || size > endedMax*windowEndedSize || int64(binary.BigEndian.Uint32(b[p+8:]))*windowEndedSize != int64(size) {
		return corrupt(p, ErrTruncated, "%d bytes after the last producer", len(b)-p)
	}
	txns, last := t.noteTransaction(), endedTxn{kafka.NoOffset, kafka.NoOffset}
	if txns.gapEnd = kafka.Offset(binary.BigEndian.Uint64(b[p:])); txns.gapEnd < 0 || txns.gapEnd > t.end {
		return corrupt(p, ErrContent, "a gap that ends at %d", txns.gapEnd)
	}
	for p += 12; p < len(b); p += windowEndedSize {
		e := endedTxn{kafka.Offset(binary.BigEndian.Uint64(b[p:])), kafka.Offset(binary.BigEndian.Uint64(b[p+8:]))}
		if e.first <= last.first || e.marker <= max(last.marker, e.first) || e.marker >= t.end {
			return corrupt(p, ErrContent, "a transaction from %d to %d", e.first, e.marker)
		}
		txns.ended, last = append(txns.ended, e), e
	}
	return nil
}

// decodeWindowEntry reads the entry at the start of b and its size.
func decodeWindowEntry(b []byte, batchSize int, loadTime kafka.Timestamp) (*entry, int, bool) {
	if len(b) < windowEntrySize {
		return nil, 0, false
	}
	count := int(b[windowEntrySize-1])
	size := windowEntrySize + count*batchSize
	if count > Remembered || len(b) < size {
		return nil, 0, false
	}
	e := &entry{
		id:               kafka.ProducerID(binary.BigEndian.Uint64(b)),
		epoch:            kafka.ProducerEpoch(binary.BigEndian.Uint16(b[8:])),
		timestamp:        kafka.Timestamp(binary.BigEndian.Uint64(b[10:])),
		coordinatorEpoch: int32(binary.BigEndian.Uint32(b[18:])),
		txnFirst:         max(kafka.NoOffset, kafka.Offset(binary.BigEndian.Uint64(b[22:]))),
		appendedAt:       loadTime,
	}
	for i := range count {
		s := b[windowEntrySize+i*batchSize:]
		e.push(batch{
			lastSequence: kafka.Sequence(binary.BigEndian.Uint32(s)),
			lastOffset:   kafka.Offset(binary.BigEndian.Uint64(s[4:])),
			offsetDelta:  int32(binary.BigEndian.Uint32(s[12:])),
			timestamp:    kafka.Timestamp(binary.BigEndian.Uint64(s[16:])),
		})
		if batchSize > windowBatchSize && s[windowBatchSize] == 1 {
			e.newest.checksum = checksum{crc: binary.BigEndian.Uint32(s[windowBatchSize+1:]), isKnown: true}
		}
	}
	return e, size, true
}

// HasStateBelow reports whether the table may know anything from below an offset, so that Below has a producer.
func (t *Table) HasStateBelow(offset kafka.Offset) bool {
	for e := t.first; e != nil; e = e.next {
		if e.mayBeginBelow(offset) {
			return true
		}
	}
	return false
}

// BatchBase returns the base offset of the remembered batch that contains an offset, or that offset if there is none.
func (t *Table) BatchBase(offset kafka.Offset) kafka.Offset {
	for e := t.first; e != nil; e = e.next {
		for i := range e.count {
			if b := e.batch(i); b.baseOffset() <= offset && offset <= b.lastOffset {
				return b.baseOffset()
			}
		}
	}
	return offset
}

// Below returns a table of the remembered batches that end below the offset `start`, and of the epochs that markers may have
// begun there, for a follower whose log begins at that offset. The follower learns the later batches from the log. No
// transaction is open in the result, because a log start never passes an open transaction.
func (t *Table) Below(start kafka.Offset) *Table {
	below := NewAt(start)
	for e := t.first; e != nil; e = e.next {
		if !e.mayBeginBelow(start) {
			continue
		}
		kept := &entry{id: e.id, epoch: e.epoch, coordinatorEpoch: e.coordinatorEpoch, timestamp: e.timestamp,
			txnFirst: kafka.NoOffset, appendedAt: e.appendedAt}
		if e.isTransactional() {
			kept.coordinatorEpoch = max(e.coordinatorEpoch, 0)
		}
		for i := uint8(0); i < e.count && e.batch(i).lastOffset < start; i++ {
			kept.push(*e.batch(i))
		}
		below.insert(kept)
	}
	return below
}
