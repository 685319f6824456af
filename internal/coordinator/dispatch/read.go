package dispatch

import (
	"cmp"
	"slices"

	"holdfast/internal/coordinator/queue"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/log"
)

// reader is how the fetches of a term read: one at a time, or all would read the same batch, and no more than they will take.
type reader struct {
	busy      bool
	perRecord int32 // bytes, in the last read
}

func (r *reader) sizeOf(records int) int { return records*int(r.perRecord) + readSlack }

// readSlack lets a read see the marker behind its last record, so that the start offset passes it before the worker has gone.
const readSlack = 1024

func (r *reader) saw(got *batches) {
	if n := len(got.list); n > 0 {
		size := 0
		for i := range got.list {
			size += len(got.list[i].bytes)
		}
		r.perRecord = int32(size/int(got.list[n-1].End-got.list[0].First) + 1)
	}
}

// readAsk is one read of a leader's log.
type readAsk struct {
	part      *partition.Partition
	epoch     kafka.LeaderEpoch
	from      kafka.Offset
	bytes     int // it reads one batch at least
	committed bool
}

// batches are what it has found.
type batches struct {
	found  queue.Found
	list   []batch
	buffer []byte // has their bytes at its end
	// firstAborted is where a read of committed records has first left out aborted ones, or NoOffset.
	firstAborted kafka.Offset
}

// endAt forgets what was found from the batch at an offset on.
func (g *batches) endAt(offset kafka.Offset) {
	isBeyond := func(r queue.Range) bool { return r.First >= offset }
	g.found.Records, g.found.Lost = slices.DeleteFunc(g.found.Records, isBeyond), slices.DeleteFunc(g.found.Lost, isBeyond)
	g.found.End = max(g.found.First, offset)
}

type batch struct {
	queue.Range
	header record.Header
	bytes  []byte
}

// read appends whole batches to a buffer. One wrong bit would make the Java client reject all records of its batch, so damaged
// records wait for their repair, which the second read asks for.
func (a *readAsk) read(buffer []byte) (batches, kafka.ErrorCode) {
	for _, again := range []bool{false, true} {
		result := a.part.Read(partition.ReadRequest{From: a.from, MaxBytes: a.bytes, MinOne: true, CurrentEpoch: a.epoch,
			LastFetchedEpoch: kafka.NoLeaderEpoch, Committed: a.committed, Replica: kafka.NoBroker, Again: again})
		got, rng := batches{found: queue.Found{Range: queue.Range{First: a.from, End: a.from}}, buffer: buffer}, result.Range
		got.firstAborted = kafka.NoOffset
		if rng.Source == nil {
			return got, result.Code
		}
		got.buffer = slices.Grow(buffer, int(rng.Length))[:len(buffer)+int(rng.Length)]
		_, err := rng.Source.ReadAt(got.buffer[len(buffer):], rng.Position)
		rng.Source.Release()
		if err == nil && got.parse(got.buffer[len(buffer):], rng) {
			got.found.End = rng.End
			got.findRecords(result.Aborted, a.inflatedMax())
			return got, kafka.ErrNone
		}
	}
	return batches{}, kafka.ErrKafkaStorageError
}

// inflatedMax is what a producer's batch may decompress to.
func (a *readAsk) inflatedMax() int {
	return max(record.MaxDecompressedDefault, 8*a.part.Config().MaxMessageBytes)
}

// parse verifies the batches. No checksum covers their offsets, but they follow each other.
func (g *batches) parse(rest []byte, rng log.Range) bool {
	at := rng.Base
	for len(rest) > 0 {
		h, err := record.ParseHeader(rest)
		if err != nil || h.BaseOffset != at || h.Size() > len(rest) || record.Verify(rest[:h.Size()]) != nil {
			return false
		}
		g.list = append(g.list, batch{queue.Range{First: at, End: h.End()}, h, rest[:h.Size()]})
		at, rest = h.End(), rest[h.Size():]
	}
	return at == rng.End
}

// findRecords leaves out markers, aborted transactions and what compaction has removed.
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

// records are the offsets that a compacted batch still has. In doubt, that is all.
func (b *batch) records(inflatedMax int) (list []queue.Range) {
	err := record.Iterate(b.bytes, inflatedMax, func(r record.Record) error {
		list = extended(list, r.Offset)
		return nil
	})
	if err != nil {
		return []queue.Range{b.Range}
	}
	return list
}

// extended adds an offset behind ranges.
func extended(list []queue.Range, offset kafka.Offset) []queue.Range {
	if n := len(list); n > 0 && list[n-1].End == offset {
		list[n-1].End++
		return list
	}
	return append(list, queue.Range{First: offset, End: offset + 1})
}

// led is a partition that this broker leads, or nil.
func (d *Dispatcher) led(id kafka.TopicIDPartition) *partition.Partition {
	if part, code := d.o.Partitions.ServedByID(id.TopicID, id.Partition); code == kafka.ErrNone && part.Offsets().Leading {
		return part
	}
	return nil
}
