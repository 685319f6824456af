package sim

import (
	"fmt"
	"slices"

	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// sourceLog simulates a partition in the source cluster that the topic mirrors.
type sourceLog struct {
	w       *World
	batches []*sourceBatch
	start   kafka.Offset
	// connection counts the source's restarts. The mirror sees a change as a new connection.
	connection int
	hasLost    bool
	// all holds every batch of committed records that the source has ever had, keyed by base offset and by its CRC
	// in the mirror.
	all map[sourceKey]*sourceBatch
}

type sourceKey struct {
	base kafka.Offset
	crc  uint32
}

type sourceBatch struct {
	record.Header
	bytes  []byte
	at     int64        // at is when the batch was written, in Unix milliseconds.
	hidden bool         // hidden is true for an aborted batch or a transaction marker.
	before *sourceBatch // before is the previous batch that has committed records.
}

func (s *sourceLog) end() kafka.Offset {
	if len(s.batches) == 0 {
		return 0
	}
	return s.batches[len(s.batches)-1].End()
}

// write appends a batch to the source. One batch in three is a transaction, and is followed by its marker.
func (s *sourceLog) write() {
	w := s.w
	// The source's producer IDs overlap with those of the local cluster, as they do between real clusters.
	producer := &record.Producer{ID: kafka.ProducerID(1 + w.r.IntN(3)), BaseSequence: kafka.Sequence(s.end())}
	o := record.Options{BaseOffset: s.end(), LeaderEpoch: 77, Producer: producer, Transactional: w.chance(3)}
	builder := record.NewBuilder(o)
	for range 1 + w.r.IntN(2*w.plan.batchRecords) {
		key, value := w.keyed(fmt.Appendf(nil, "from the source: %x", w.r.Uint64()))
		builder.Append(w.recordTime(), key, value)
	}
	data, err := builder.Build(nil)
	if err != nil {
		w.find("a batch is not built: %v", err)
	}
	aborts := o.Transactional && w.chance(2)
	s.add(data, aborts)
	if o.Transactional {
		marker := record.AppendEndTxn(nil, producer.ID, 0, w.recordTime(), record.EndTxn{Commit: !aborts})
		record.SetBase(marker, s.end(), o.LeaderEpoch)
		s.add(marker, true)
	}
}

func (s *sourceLog) add(data []byte, void bool) {
	h, err := record.ParseHeader(data)
	if err != nil {
		s.w.find("a batch is not read: %v", err)
	}
	b := &sourceBatch{Header: h, bytes: data, at: s.w.moment().UnixMilli(), hidden: void}
	for _, earlier := range slices.Backward(s.batches) {
		if !earlier.hidden {
			b.before = earlier
			break
		}
	}
	if s.batches = append(s.batches, b); !void {
		s.all[sourceKey{h.BaseOffset, record.StripProducer(slices.Clone(data), h).CRC}] = b
	}
}

// someBoundary returns the index of a random recent batch that is not a marker, so that cutting the log there does
// not split a transaction.
func (s *sourceLog) someBoundary() int {
	i := max(0, len(s.batches)-1-s.w.r.IntN(8))
	if s.batches[i].Attributes.Control() {
		i--
	}
	return i
}

// trim advances the source's log start offset, as retention would.
func (s *sourceLog) trim() { s.start = max(s.start, s.batches[s.someBoundary()].BaseOffset) }

// losePower simulates a power failure in which the source loses its last batches.
func (s *sourceLog) losePower() {
	s.batches, s.hasLost = s.batches[:s.someBoundary()], true
	s.connection++
}

// fetch returns up to `most` batches from the offset `from`, as for a read_committed Fetch.
func (s *sourceLog) fetch(from kafka.Offset, most int) mirrorsource.Fetched {
	f := mirrorsource.Fetched{Start: s.start, Stable: s.end(), End: s.end(), OutOfRange: from < s.start || from > s.end()}
	for _, b := range s.batches {
		if f.OutOfRange || b.End() <= from || most == 0 {
			continue
		}
		f.Batches, most = append(f.Batches, b.bytes...), most-1
		if b.hidden && !b.Attributes.Control() {
			f.Aborted = append(f.Aborted, mirrorsource.Aborted{Producer: b.ProducerID, First: b.BaseOffset})
		}
	}
	return f
}
