package logfile

import (
	"encoding/binary"
	"sort"

	"holdfast/internal/protocol/kafka"
)

// Sizes of the entries of Kafka's index files, in bytes.
const (
	IndexEntrySize     = 8
	TimeIndexEntrySize = 12
)

// IndexEntry is one entry of a .index file: the last offset of the batch that
// begins at position, relative to the segment's base. Entries ascend strictly
// in both. The arrays hold no pointers, so that many of them cost the collector
// nothing.
type IndexEntry struct {
	Last     int32
	Position int32
}

// TimeEntry is one entry of a .timeindex file: when it was made, timestamp was
// the largest so far in the segment, and last the last offset (relative) of the
// batch that brought it. Entries ascend strictly in both.
type TimeEntry struct {
	Timestamp kafka.Timestamp
	Last      int32
}

// AppendIndex appends entries as a .index file has them.
func AppendIndex(dst []byte, entries []IndexEntry) []byte {
	for _, e := range entries {
		dst = binary.BigEndian.AppendUint32(dst, uint32(e.Last))
		dst = binary.BigEndian.AppendUint32(dst, uint32(e.Position))
	}
	return dst
}

// AppendTimeIndex appends entries as a .timeindex file has them.
func AppendTimeIndex(dst []byte, entries []TimeEntry) []byte {
	for _, e := range entries {
		dst = binary.BigEndian.AppendUint64(dst, uint64(e.Timestamp))
		dst = binary.BigEndian.AppendUint32(dst, uint32(e.Last))
	}
	return dst
}

// DecodeIndex reads a .index file of a segment of size bytes. Every entry must
// ascend and point below size; the error is a *CorruptionError without a file.
func DecodeIndex(b []byte, size int64) ([]IndexEntry, error) {
	if len(b)%IndexEntrySize != 0 {
		return nil, Corrupt("", int64(len(b)), ErrTruncated, "%d bytes", len(b))
	}
	entries := make([]IndexEntry, len(b)/IndexEntrySize)
	before := IndexEntry{Last: -1, Position: -1}
	for i := range entries {
		p := b[i*IndexEntrySize:]
		e := IndexEntry{Last: int32(binary.BigEndian.Uint32(p)), Position: int32(binary.BigEndian.Uint32(p[4:]))}
		if e.Last <= before.Last || e.Position <= before.Position || int64(e.Position) >= size {
			return nil, Corrupt("", int64(i*IndexEntrySize), ErrOrder, "entry %d: offset +%d at %d", i, e.Last, e.Position)
		}
		entries[i], before = e, e
	}
	return entries, nil
}

// DecodeTimeIndex reads a .timeindex file. Every entry must ascend; the error is
// a *CorruptionError without a file.
func DecodeTimeIndex(b []byte) ([]TimeEntry, error) {
	if len(b)%TimeIndexEntrySize != 0 {
		return nil, Corrupt("", int64(len(b)), ErrTruncated, "%d bytes", len(b))
	}
	entries := make([]TimeEntry, len(b)/TimeIndexEntrySize)
	for i := range entries {
		p := b[i*TimeIndexEntrySize:]
		e := TimeEntry{Timestamp: kafka.Timestamp(binary.BigEndian.Uint64(p)), Last: int32(binary.BigEndian.Uint32(p[8:]))}
		if e.Last < 0 || (i > 0 && (e.Timestamp <= entries[i-1].Timestamp || e.Last <= entries[i-1].Last)) {
			return nil, Corrupt("", int64(i*TimeIndexEntrySize), ErrOrder, "entry %d: timestamp %d, offset +%d", i, e.Timestamp, e.Last)
		}
		entries[i] = e
	}
	return entries, nil
}

// CutIndex drops the entries of batches that do not begin below position.
func CutIndex(entries []IndexEntry, position int64) []IndexEntry {
	n := sort.Search(len(entries), func(i int) bool { return int64(entries[i].Position) >= position })
	return entries[:n:n]
}

// CutTimeIndex drops the entries of offsets at or above end (relative).
func CutTimeIndex(entries []TimeEntry, end int64) []TimeEntry {
	n := sort.Search(len(entries), func(i int) bool { return int64(entries[i].Last) >= end })
	return entries[:n:n]
}

// SegmentBytesMax is what a position in an index entry can name.
const SegmentBytesMax = 1<<31 - 1
