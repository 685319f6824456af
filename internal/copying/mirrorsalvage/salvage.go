// Package mirrorsalvage decides which late records are appended to a promoted topic. Late records are records that
// the source accepted after the promotion. The package is pure. Package mirrorsvc calls it on the partition's
// leader.
//
// # Invariants
//
//  1. Late records are saved in their original order, and a record that already exists locally is not saved again.
//  2. In a compacted topic, a key that a client has written or deleted locally since the promotion is not touched,
//     because the clocks of two sites cannot show which write was meant to be last. A local record that a failback
//     wrote to the source is older than any late record.
package mirrorsalvage

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Header is the key of the record header that marks a saved late record. Its value is the partition and the offset
// at the source, such as orders-2@2000.
const Header = "__mirror.saved.from"

// localOffsetHeader is the key of a second header that saved records get in a compacted topic, just before Header.
// Its value is Target.Rewinds and the record's local offset, such as 0@2417. This exposes a copy that a client
// writes back with the same headers, because the copy has another offset.
const localOffsetHeader = "__mirror.saved.as"

const (
	// chunkBytes limits the memory for the records of a Chunk. The limit may be exceeded by one batch.
	chunkBytes = 8 << 20
	// recordBytes is the estimated memory of a record, apart from its key, value and headers.
	recordBytes = 150
	batchBytes  = 256 << 10
)

// Target describes the local partition into which late records are saved.
type Target struct {
	Partition   kafka.TopicPartition
	Promoted    kafka.Offset // local clients wrote the records from this offset on
	IsCompacted bool         // true if the topic is compacted
	Rewinds     int64        // how often the source has begun to reuse late offsets
	KeepsTimes  bool         // true if a saved record keeps its timestamp (CreateTime)
	// FailbackProducer is the producer id with which a failback wrote this partition's records to the source, or
	// nil if there was no failback. A source that comes back with an older disk can give that id to other
	// producers, so the id only says which records to look for locally.
	FailbackProducer *kafka.ProducerID
	FailedBackBelow  kafka.Offset // local records below this offset have been failed back
}

// Chunk holds the first late records of an offset range in memory while they are being saved.
type Chunk struct {
	Target
	From, To kafka.Offset // the chunk's offsets [From, To) at the source
	// Saved counts the records that were appended. Present counts the records that already existed locally.
	Saved, Present int
	// Superseded holds the source offsets of records that are not saved because their keys have a newer value or
	// tombstone locally.
	Superseded []kafka.Offset

	records []lateRecord
	byKey   map[string][]int
	bySum   map[uint64][]int // indexes of FailbackProducer's records, by record hash
	next    int              // index of the first record that has not been appended yet
}

type lateRecord struct {
	record.Record
	isDue, isFromFailback bool
}

// NewChunk collects the committed records in [from, to) of a fetch response, up to chunkBytes. The chunk's To
// equals `from` if the response has no batch.
func NewChunk(t Target, f mirrorsource.Fetched, from, to kafka.Offset) (*Chunk, *mirrorsource.Error) {
	p, size := &Chunk{Target: t, From: from, byKey: map[string][]int{}, bySum: map[uint64][]int{}}, 0
	failedBack := t.failbackBatches(f)
	var err *mirrorsource.Error
	p.To, err = mirror.EachRecord(f, from, to, func(r record.Record) (more bool) {
		for len(failedBack) > 0 && failedBack[0].End() <= r.Offset {
			failedBack = failedBack[1:]
		}
		isFromFailback := len(failedBack) > 0 && failedBack[0].BaseOffset <= r.Offset
		if isFromFailback {
			sum := mirror.SumOf(r)
			p.bySum[sum] = append(p.bySum[sum], len(p.records))
		}
		r.Headers = slices.Clone(r.Headers)
		if t.IsCompacted {
			p.byKey[string(r.Key)] = append(p.byKey[string(r.Key)], len(p.records))
		}
		p.records, size = append(p.records, lateRecord{r, true, isFromFailback}), size+recordBytes+len(r.Key)+len(r.Value)
		for _, h := range r.Headers {
			size += len(h.Key) + len(h.Value)
		}
		return size < chunkBytes
	})
	return p, err
}

// failbackBatches returns the headers of the fetched batches that a failback may have written. An unreadable batch
// is ignored here, because NewChunk stops at that batch too.
func (t Target) failbackBatches(f mirrorsource.Fetched) (list []record.Header) {
	for b, err := range mirror.EachBatch(f) {
		if err == nil && t.FailbackProducer != nil && b.ProducerID == *t.FailbackProducer {
			list = append(list, b.Header)
		}
	}
	return list
}

func (p *Chunk) mark(at kafka.Offset) string {
	return p.Partition.String() + "@" + strconv.FormatInt(int64(at), 10)
}

// savedFrom returns the source offset from which the local record r was saved into this partition, or NoOffset if r
// is not a saved record.
func (p *Chunk) savedFrom(r record.Record) kafka.Offset {
	if len(r.Headers) == 0 || r.Headers[len(r.Headers)-1].Key != Header {
		return kafka.NoOffset
	}
	if rewinds, isSaved := rewindsOf(r); p.IsCompacted && (!isSaved || rewinds != p.Rewinds && !p.KeepsTimes) {
		return kafka.NoOffset
	}
	mark := string(r.Headers[len(r.Headers)-1].Value)
	_, digits, _ := strings.Cut(mark, "@")
	at, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || at < 0 || mark != p.mark(kafka.Offset(at)) {
		return kafka.NoOffset
	}
	return kafka.Offset(at)
}

// rewindsOf returns the value of Target.Rewinds with which a local record was saved into a compacted topic. isSaved
// is false if the record is not such a record.
func rewindsOf(r record.Record) (rewinds int64, isSaved bool) {
	if len(r.Headers) < 2 || r.Headers[len(r.Headers)-2].Key != localOffsetHeader {
		return 0, false
	}
	value := string(r.Headers[len(r.Headers)-2].Value)
	digits, _, _ := strings.Cut(value, "@")
	rewinds, err := strconv.ParseInt(digits, 10, 64)
	return rewinds, err == nil && value == localOffsetValue(rewinds, r.Offset)
}

func localOffsetValue(rewinds int64, at kafka.Offset) string {
	return fmt.Sprintf("%d@%d", rewinds, at)
}

// findDuplicate returns the late record that is the same as the local record r, or nil if there is none.
func (p *Chunk) findDuplicate(r record.Record) *lateRecord {
	if x := p.original(r); x != nil {
		return x
	}
	return p.failbackCopy(r)
}

// failbackCopy returns the first unsaved late record that is a failback's copy of the local record r, or nil. Such
// a copy never has a higher offset than r.
func (p *Chunk) failbackCopy(r record.Record) *lateRecord {
	if len(p.bySum) == 0 {
		return nil
	}
	sum := mirror.SumOf(r)
	for alike := p.bySum[sum]; len(alike) > 0; alike = p.bySum[sum] {
		switch x := &p.records[alike[0]]; {
		case !x.isDue:
			p.bySum[sum] = alike[1:]
		case x.Offset <= r.Offset:
			return x
		default:
			return nil
		}
	}
	return nil
}

// HasFailbackRecords reports whether some unsaved records may have been written by a failback. Their local
// originals can be at any higher offset.
func (p *Chunk) HasFailbackRecords() bool {
	return slices.ContainsFunc(p.records, func(x lateRecord) bool { return x.isDue && x.isFromFailback })
}

// original returns the late record from which the local record r was copied, by mirroring or by an earlier save, or
// nil.
func (p *Chunk) original(r record.Record) *lateRecord {
	at := p.savedFrom(r)
	isCopied := at == kafka.NoOffset
	if isCopied {
		at = r.Offset
	}
	i, found := slices.BinarySearchFunc(p.records, at, func(x lateRecord, at kafka.Offset) int { return int(x.Offset - at) })
	if !found {
		return nil
	}
	x := &p.records[i]
	isAlike := bytes.Equal(x.Key, r.Key) && bytes.Equal(x.Value, r.Value) && (x.Value == nil) == (r.Value == nil)
	if !isAlike || (isCopied || p.KeepsTimes) && x.Timestamp != r.Timestamp {
		return nil
	}
	return x
}

// supersedes reports whether the local record r is newer than the late record x, which has the same key.
func (p *Chunk) supersedes(r record.Record, x lateRecord) bool {
	// r was saved before the source's log was last truncated, so r is older than every late record that the source
	// has now.
	if rewinds, isSaved := rewindsOf(r); isSaved && rewinds < p.Rewinds {
		return false
	}
	if at := p.savedFrom(r); at != kafka.NoOffset {
		return at > x.Offset
	}
	// r was failed back, so it is older than any true late record. But x may itself have been failed back before r,
	// and then compacted away locally.
	if p.Promoted <= r.Offset && r.Offset < p.FailedBackBelow {
		return x.isFromFailback && r.Timestamp >= x.Timestamp
	}
	// A local record below the promotion is one that the source has lost, and the timestamps decide.
	return r.Offset >= p.Promoted || r.Timestamp >= x.Timestamp
}

// IsAffectedBy reports whether the local record r could change which late records must be saved.
func (p *Chunk) IsAffectedBy(r record.Record) bool {
	x := p.findDuplicate(r)
	return x != nil && x.isDue || slices.ContainsFunc(p.byKey[string(r.Key)], func(i int) bool { return p.records[i].isDue })
}

// Observe processes a committed local record. Late records that it duplicates or supersedes are not saved.
func (p *Chunk) Observe(r record.Record) {
	duplicate := p.findDuplicate(r)
	if duplicate != nil && duplicate.isDue {
		duplicate.isDue = false
		p.Present++
	}
	for _, i := range p.byKey[string(r.Key)] {
		x := &p.records[i]
		if x.isDue && (duplicate != nil && x.Offset < duplicate.Offset || duplicate == nil && p.supersedes(r, *x)) {
			x.isDue = false
			p.Superseded = append(p.Superseded, x.Offset)
		}
	}
}

// Last returns the offset after the chunk's last record, and that record's hash. Both are 0 if the chunk has no
// record.
func (p *Chunk) Last() (end kafka.Offset, sum uint64) {
	if len(p.records) == 0 {
		return 0, 0
	}
	last := p.records[len(p.records)-1].Record
	return last.Offset + 1, mirror.SumOf(last)
}

// HasDue reports whether records are left to append.
func (p *Chunk) HasDue() bool {
	return slices.ContainsFunc(p.records[p.next:], func(x lateRecord) bool { return x.isDue })
}

// Batch builds a batch of the next records to save, or returns nil if none is left. In a compacted topic, the batch
// must be appended at the offset `at`. The caller must call `appended` once the batch is in the log.
func (p *Chunk) Batch(at kafka.Offset) (batch []byte, appended func(), _ error) {
	b, end := record.NewBuilder(record.Options{}), p.next
	for ; end < len(p.records) && b.Size() < batchBytes; end++ {
		x := p.records[end]
		if !x.isDue {
			continue
		}
		if p.IsCompacted {
			x.Headers = append(x.Headers,
				record.KeyValue{Key: localOffsetHeader, Value: []byte(localOffsetValue(p.Rewinds, at.Add(int64(b.Count()))))})
		}
		b.Append(x.Timestamp, x.Key, x.Value, append(x.Headers, record.KeyValue{Key: Header, Value: []byte(p.mark(x.Offset))})...)
	}
	if b.Count() == 0 {
		return nil, nil, nil
	}
	batch, err := b.Build(nil)
	return batch, func() {
		for p.Saved += b.Count(); p.next < end; p.next++ {
			p.records[p.next].isDue = false
		}
	}, err
}
