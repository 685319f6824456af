package sharepartitionsvc

import (
	"cmp"
	"slices"

	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/log"
)

// reader coordinates the log reads of a share-partition. Only one fetch reads at a time, because otherwise all
// fetches would read the same batch. Each read is sized to the number of records that the fetch will acquire.
type reader struct {
	busy      bool
	perRecord int32 // perRecord is the average size of a record in the last read, in bytes.
}

func (r *reader) sizeOf(records int) int { return records*int(r.perRecord) + readSlack }

// readSlack is the number of bytes added to each read so that it includes a transaction marker after the last
// record. The start offset can then pass the marker before the consumer disconnects.
const readSlack = 1024

func (r *reader) updateEstimate(got *batches) {
	if n := len(got.list); n > 0 {
		size := 0
		for i := range got.list {
			size += len(got.list[i].bytes)
		}
		r.perRecord = int32(size/int(got.list[n-1].End-got.list[0].First) + 1)
	}
}

// readRequest describes one read of the leader's log.
type readRequest struct {
	part      *partition.Partition
	epoch     kafka.LeaderEpoch
	from      kafka.Offset
	bytes     int // bytes limits the size of the read, but at least one batch is read.
	committed bool
}

// batches is the result of one log read.
type batches struct {
	found  sharepartition.ReadResult
	list   []batch
	buffer []byte // buffer is the caller's buffer with the bytes of the batches appended.
	// firstAborted is the offset of the first aborted batch that a read_committed read has skipped, or NoOffset.
	firstAborted kafka.Offset
	// isDownloading is true if nothing was read because the records are still on their way from the store.
	isDownloading bool
}

// endAt discards the records found at or after `offset`, which must be the first offset of a batch.
func (g *batches) endAt(offset kafka.Offset) {
	isBeyond := func(r sharepartition.Range) bool { return r.First >= offset }
	g.found.Records, g.found.Lost = slices.DeleteFunc(g.found.Records, isBeyond), slices.DeleteFunc(g.found.Lost, isBeyond)
	g.found.End = max(g.found.First, offset)
}

type batch struct {
	sharepartition.Range
	header record.Header
	bytes  []byte
}

// read appends whole, verified batches to `buffer`. Corrupt batches are never delivered, because one wrong bit
// would make the Java client reject every record of the batch. If verification fails, a second read is made, which
// requests the repair of the corrupt data.
func (a *readRequest) read(buffer []byte) (batches, kafka.ErrorCode) {
	for _, again := range []bool{false, true} {
		result := a.part.ReadForConsumer(partition.ConsumerRead{ReadRequest: partition.ReadRequest{From: a.from, MaxBytes: a.bytes,
			MinOne: true, CurrentEpoch: a.epoch, LastFetchedEpoch: kafka.NoLeaderEpoch}, Committed: a.committed, Again: again})
		got, rng := batches{found: sharepartition.ReadResult{Range: sharepartition.Range{First: a.from, End: a.from}}, buffer: buffer},
			result.Range
		got.firstAborted = kafka.NoOffset
		if got.isDownloading = result.Downloading != nil; rng.Length == 0 {
			return got, result.Code
		}
		var err error
		if rng.Source == nil {
			got.buffer = append(got.buffer, result.Evicted...)
		} else {
			got.buffer, err = rng.AppendAndRelease(buffer)
		}
		if err == nil && got.parse(got.buffer[len(buffer):], rng) {
			got.found.End = rng.End
			got.findRecords(result.Aborted, a.inflatedMax())
			return got, kafka.ErrNone
		}
	}
	return batches{}, kafka.ErrKafkaStorageError
}

// inflatedMax returns the maximum size in bytes to which a producer's batch may be decompressed.
func (a *readRequest) inflatedMax() int {
	return max(record.MaxDecompressedDefault, 8*a.part.Config().MaxMessageBytes)
}

// parse splits `rest` into batches, and reports whether they are all intact. The checksum does not cover a batch's
// base offset, so parse also checks that the offsets are contiguous.
func (g *batches) parse(rest []byte, rng log.Range) bool {
	at := rng.Base
	for len(rest) > 0 {
		h, err := record.ParseHeader(rest)
		if err != nil || h.BaseOffset != at || h.Size() > len(rest) || record.Verify(rest[:h.Size()]) != nil {
			return false
		}
		g.list = append(g.list, batch{sharepartition.Range{First: at, End: h.End()}, h, rest[:h.Size()]})
		at, rest = h.End(), rest[h.Size():]
	}
	return at == rng.End
}

// findRecords fills g.found with the offsets of the deliverable records. It leaves out transaction markers, aborted
// transactions and offsets that compaction has removed.
func (g *batches) findRecords(aborted []log.Aborted, inflatedMax int) {
	aborted = slices.SortedFunc(slices.Values(aborted), func(a, b log.Aborted) int { return cmp.Compare(a.First, b.First) })
	open := map[kafka.ProducerID]bool{}
	for i := range g.list {
		b, h := &g.list[i], &g.list[i].header
		for ; len(aborted) > 0 && aborted[0].First < b.End; aborted = aborted[1:] {
			open[aborted[0].Producer] = true
		}
		switch {
		case h.IsGap():
			g.found.Lost = append(g.found.Lost, b.Range)
		case h.Attributes.Control():
			delete(open, h.ProducerID)
		case h.IsEmpty():
		case h.Attributes.Transactional() && open[h.ProducerID]:
			if g.firstAborted == kafka.NoOffset {
				g.firstAborted = b.First
			}
		case int(h.Count) == b.Len():
			g.found.Records = append(g.found.Records, b.Range)
		default:
			g.found.Records = append(g.found.Records, b.records(inflatedMax)...)
		}
	}
}

// records returns the offsets that a compacted batch still contains. If the batch cannot be decoded, it returns all
// offsets of the batch.
func (b *batch) records(inflatedMax int) (list []sharepartition.Range) {
	err := record.Iterate(b.bytes, inflatedMax, func(r record.Record) error {
		list = appendOffset(list, r.Offset)
		return nil
	})
	if err != nil {
		return []sharepartition.Range{b.Range}
	}
	return list
}

// appendOffset appends an offset to a sorted list of ranges, and extends the last range if the offset is adjacent.
func appendOffset(list []sharepartition.Range, offset kafka.Offset) []sharepartition.Range {
	if n := len(list); n > 0 && list[n-1].End == offset {
		list[n-1].End++
		return list
	}
	return append(list, sharepartition.Range{First: offset, End: offset + 1})
}

// ledPartition returns the partition if this broker leads it, and nil otherwise.
func (d *Dispatcher) ledPartition(id kafka.TopicIDPartition) *partition.Partition {
	if part, code := d.o.Partitions.ServedByID(id.TopicID, id.Partition); code == kafka.ErrNone && part.Offsets().Leading {
		return part
	}
	return nil
}
