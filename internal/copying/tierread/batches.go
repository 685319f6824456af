package tierread

import (
	"sort"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// batches holds the verified batches of one download. It does not change after indexBatches.
type batches struct {
	bytes []byte
	index []batch
}

// batch locates one batch within the bytes of a download.
type batch struct {
	base, end kafka.Offset
	// recordsEnd is the offset after the batch's last record, and 0 for an empty batch.
	recordsEnd     kafka.Offset
	position, size int32
}

// batchIndexBytes is the memory of one batch value.
const batchIndexBytes = 32

// indexBatches indexes the batches of `content` that begin below the offset `to`, and sets the leader epochs with which
// they are served.
func indexBatches(content []byte, to kafka.Offset, source *Source) batches {
	count := 0 // With small batches, an index that grows would allocate as much as the records.
	for at := 0; at < len(content); count++ {
		h, _ := record.ParseHeader(content[at:])
		at += h.Size()
	}
	all := batches{bytes: content, index: make([]batch, 0, count)}
	for at := 0; at < len(content); {
		h, _ := record.ParseHeader(content[at:]) // archivestore has validated the headers.
		if h.BaseOffset >= to {
			break
		}
		bytes := content[at : at+h.Size()]
		record.SetBase(bytes, h.BaseOffset, source.epochOf(&h))
		all.index = append(all.index, batch{h.BaseOffset, h.End(), recordsEnd(bytes, &h), int32(at), int32(len(bytes))})
		at += len(bytes)
	}
	return all
}

// recordsEnd returns the offset after the last record of a batch. Only a batch from which compaction removed records,
// before the topic was tiered, has to be decoded for that.
func recordsEnd(bytes []byte, h *record.Header) (end kafka.Offset) {
	if h.IsEmpty() {
		return 0
	}
	if h.Count > h.LastOffsetDelta || h.Attributes.Control() {
		return h.End()
	}
	var c record.Cursor
	var x record.Record
	for c.Open(bytes, h); c.Next(&x); {
		end = x.Offset + 1
	}
	if c.Err() != nil { // Never skip a batch whose records are unknown.
		return h.End()
	}
	return end
}

// firstFrom returns the index of the first batch that has a record at or above the offset `from`, or len(b.index).
func (b *batches) firstFrom(from kafka.Offset) int {
	i := sort.Search(len(b.index), func(i int) bool { return b.index[i].end > from })
	for i < len(b.index) && b.index[i].recordsEnd <= from {
		i++
	}
	return i
}

// bounds returns the range of bytes that the batches with the indexes [first, next) take.
func (b *batches) bounds(first, next int) (from, to int) {
	return int(b.index[first].position), int(b.index[next-1].position + b.index[next-1].size)
}

// selection collects the batches of one reply from consecutive downloads. As with log.Log.PassEmpty, the reply begins
// and ends with records, and never has two empty batches in a row, because some clients do not get past those.
type selection struct {
	to       kafka.Offset // No selected batch begins at or above `to`.
	maxBytes int
	minOne   bool

	size      int
	base, end kafka.Offset
}

// add selects batches of b from the index `first` on. It returns the index after the last selected batch.
func (s *selection) add(b *batches, first int) int {
	next := first
	for i := first; i < len(b.index); i++ {
		x := &b.index[i]
		if x.recordsEnd == 0 && i == next {
			continue // One empty batch is selected together with the records that follow it.
		}
		size := int(x.position + x.size - b.index[next].position)
		if x.recordsEnd == 0 || x.base >= s.to || s.size+size > s.maxBytes && (s.size > 0 || !s.minOne) {
			break
		}
		if s.size == 0 {
			s.base = x.base
		}
		s.size, s.end, next = s.size+size, x.end, i+1
	}
	return next
}
