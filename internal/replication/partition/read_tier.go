package partition

import (
	"context"
	"errors"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/log"
)

// EvictedRecords reads the records of tiered partitions from the object store. Package tierread implements it.
type EvictedRecords interface {
	// Read returns records that are in memory, or starts to download them. It never waits.
	Read(EvictedRequest) EvictedResult
	// FindTime returns the first record in [from, to) whose timestamp is at least ts. For kafka.TimestampMax, it returns
	// the first record with the largest timestamp. It waits for the store.
	FindTime(ctx context.Context, id kafka.TopicIDPartition, ts kafka.Timestamp, from, to kafka.Offset) (OffsetAt, bool, error)
	// UploadedEnd returns the offset after the last one that the store has, or 0. It never waits.
	UploadedEnd(kafka.TopicIDPartition) kafka.Offset
}

// EvictedConsumer is what EvictedRecords remembers of one connection between its fetches.
type EvictedConsumer interface {
	// EndScan must be called each time that a fetch has read its partitions. It starts the downloads for a reply of up to
	// replyBytes. It reports whether this scan has asked for evicted records, and no earlier one is remembered.
	EndScan(replyBytes int) (isFirst bool)
}

// EvictedPart refers to whole batches in the cache of evicted records. It is not safe for concurrent use.
type EvictedPart interface {
	// Len returns the size of the batches in bytes.
	Len() int
	// CopyTo fills dst with the bytes from the position `from` on. It waits for the store if they have left the cache.
	CopyTo(dst []byte, from int) error
	// Release ends the use of the part. It may be called more than once.
	Release()
}

// EvictedRequest asks for the batches that hold the offsets [From, To). MaxBytes and MinOne are as in ReadRequest.
type EvictedRequest struct {
	ID       kafka.TopicIDPartition
	From, To kafka.Offset
	MaxBytes int
	MinOne   bool
	// Consumer is nil for a reader inside the broker.
	Consumer EvictedConsumer
	// Wake is called, without any lock held, after a Downloading channel of the partition was closed.
	Wake func()
}

// EvictedResult is the answer to an EvictedRequest.
type EvictedResult struct {
	// Batches are verified batches with the contiguous offsets [Base, End). The first one has a record at or above From,
	// and no record lies between From and Base. The caller must not modify the bytes. The leader epoch is -1 in an empty
	// batch, in a gap, and in records that another cluster has written.
	Batches []byte
	// Parts replaces Batches if the request has a Consumer. The caller releases them.
	Parts []EvictedPart
	// Without batches, no record lies between From and End.
	Base, End kafka.Offset
	// Downloading is set if the answer needs a download. It is closed when asking again may give another answer.
	Downloading <-chan struct{}
	Err         error
}

// evictedBytesMax limits one read of evicted records, except for its first batch. A reader inside the broker gets a copy.
const evictedBytesMax = 8 << 20

// ErrEvicted is returned by LookUp if the answer may be an evicted record. LookUpInStore then finds the answer.
var ErrEvicted = errors.New("the look-up has to read the store")

var (
	errNoStore          = errors.New("this broker cannot read evicted records")
	errStillDownloading = errors.New("the evicted records are still being downloaded")
)

// readEvicted serves a position between the log start offset and the local start. The store has only committed
// records, so the isolation level makes no difference.
func (p *Partition) readEvicted(r ConsumerRead, result ConsumerResult) ConsumerResult {
	result.More = true
	if r.MaxBytes = min(r.MaxBytes, evictedBytesMax); r.MaxBytes <= 0 && !r.MinOne && r.Consumer == nil {
		return result
	}
	got := p.askStore(r, result.Offsets)
	switch {
	case got.Err != nil && r.From < p.Offsets().LogStart:
		result.Code = kafka.ErrOffsetOutOfRange // The records were deleted during the read.
	case got.Err != nil:
		result.Code = kafka.ErrKafkaStorageError
	case len(got.Batches) > 0 || len(got.Parts) > 0:
		result.Evicted, result.Range = got.Batches, log.Range{Length: int64(len(got.Batches)), Base: got.Base, End: got.End}
		result.EvictedParts = got.Parts
		for _, part := range got.Parts {
			result.Range.Length += int64(part.Len())
		}
		p.countSent(result.Range, result.Offsets)
	case got.End >= result.Offsets.LocalStart:
		return p.passEvictedEmpty(r, result)
	default:
		result.Downloading = got.Downloading
	}
	return result
}

func (p *Partition) askStore(r ConsumerRead, o Offsets) EvictedResult {
	if p.outward.evicted == nil {
		return EvictedResult{Err: errNoStore}
	}
	return p.outward.evicted.Read(EvictedRequest{ID: p.id, From: r.From, To: o.LocalStart, MaxBytes: r.MaxBytes, MinOne: r.MinOne,
		Consumer: r.Consumer, Wake: p.wakeDownloaded})
}

// passEvictedEmpty serves a position after the last evicted record, as log.Log.PassEmpty would: it returns the first
// local records, or one empty batch if no record follows.
func (p *Partition) passEvictedEmpty(r ConsumerRead, result ConsumerResult) ConsumerResult {
	local := r
	local.From = result.Offsets.LocalStart
	switch next := p.readLocal(local, result.ReadResult); {
	case next.Code == kafka.ErrOffsetOutOfRange: // More records were evicted during the read.
	case next.Code != kafka.ErrNone || next.Range.Source != nil || !r.MinOne:
		return next
	}
	filler, h := record.Filler(nil, r.From, local.From)
	result.Evicted, result.Range = filler, log.Range{Length: int64(len(filler)), Base: r.From, End: h.End(), Hollow: true}
	return result
}

// wakeDownloaded lets the waiting consumers read again. Unlike notify, it does not interrupt push replication.
func (p *Partition) wakeDownloaded() {
	p.mu.Lock()
	waiters, subscribers := p.mu.readers.TakeAll(nil), p.mu.subscribers
	p.mu.Unlock()
	for _, w := range waiters {
		w.Arrive()
	}
	for _, s := range subscribers {
		s.Changed(Downloaded)
	}
}

// ReadStore returns evicted batches from the offset `from` on, for a reader inside the broker. The offsets between
// `from` and the first batch have no record. The result is one empty batch if no evicted record follows, and nil if
// `from` is not evicted. ReadStore waits for the store.
func (p *Partition) ReadStore(ctx context.Context, from kafka.Offset, maxBytes int) ([]byte, error) {
	batches, err := p.readStoreUntil(ctx.Done(), from, maxBytes)
	if errors.Is(err, errStillDownloading) {
		return nil, ctx.Err()
	}
	return batches, err
}

// readStoreUntil is ReadStore that fails with errStillDownloading when `stop` is closed.
func (p *Partition) readStoreUntil(stop <-chan struct{}, from kafka.Offset, maxBytes int) ([]byte, error) {
	for {
		o := p.Offsets()
		if from < o.LogStart || from >= o.LocalStart {
			return nil, nil
		}
		got := p.askStore(ConsumerRead{ReadRequest: ReadRequest{From: from, MaxBytes: maxBytes, MinOne: true}}, o)
		switch {
		case got.Err != nil || len(got.Batches) > 0:
			return got.Batches, got.Err
		case got.End >= o.LocalStart:
			filler, _ := record.Filler(nil, from, o.LocalStart)
			return filler, nil
		}
		select {
		case <-got.Downloading:
		case <-stop:
			return nil, errStillDownloading
		}
	}
}

// LookUpInStore is LookUp for a timestamp or kafka.TimestampMax over both the log and the evicted records. It waits
// for the store, unless the evicted records are known to be too old.
func (p *Partition) LookUpInStore(ctx context.Context, ts kafka.Timestamp, believed kafka.LeaderEpoch, committed bool) (OffsetAt, bool,
	error) {
	// Search the log first, so that a segment that is evicted meanwhile belongs to the search in the store.
	local, isLocal, localErr := p.lookUpLocal(ts, believed, committed)
	o := p.Offsets()
	if code := checkEpoch(o, believed, false); code != kafka.ErrNone {
		return OffsetAt{}, false, code
	}
	if o.LogStart >= o.LocalStart || ts == kafka.TimestampMax && localErr != nil || p.Tiered().isAnsweredLocally(o, ts, local, isLocal) {
		return local, isLocal, localErr
	}
	if p.outward.evicted == nil {
		return OffsetAt{}, false, errNoStore
	}
	at, found, err := p.outward.evicted.FindTime(ctx, p.id, ts, o.LogStart, o.LocalStart)
	switch {
	case err != nil:
		return OffsetAt{}, false, err
	case !found || ts == kafka.TimestampMax && isLocal && local.Timestamp > at.Timestamp:
		return local, isLocal, localErr
	}
	return at, true, nil
}

// lookUpUploaded answers kafka.TimestampLatestTiered and kafka.TimestampEarliestPending. As in Kafka, neither has an
// answer while the store has none of the partition's records.
func (p *Partition) lookUpUploaded(ts kafka.Timestamp, o Offsets) (OffsetAt, bool) {
	end := kafka.NoOffset
	if p.outward.evicted != nil && p.Tier().Exists {
		end = min(p.outward.evicted.UploadedEnd(p.id), o.LogEnd)
	}
	if end <= o.LogStart {
		return OffsetAt{Timestamp: kafka.NoTimestamp, Offset: kafka.NoOffset, Epoch: kafka.NoLeaderEpoch}, false
	}
	if ts == kafka.TimestampLatestTiered {
		end--
	}
	return p.offsetWithoutTime(end, o), true
}

// offsetWithoutTime returns an offset with its leader epoch. It does not wait for the store, so the epoch of an evicted
// offset is -1 if the log's epoch history does not reach back to it.
func (p *Partition) offsetWithoutTime(offset kafka.Offset, o Offsets) OffsetAt {
	at := OffsetAt{Timestamp: kafka.NoTimestamp, Offset: offset, Epoch: p.log.EpochHistoryAt(offset)}
	if offset >= o.LocalStart {
		at.Epoch = p.log.EpochAt(offset, o.Epoch)
	}
	return at
}

// isEvictedEpoch reports whether the log has lost track of a leader epoch because its records may have been evicted.
func (p *Partition) isEvictedEpoch(epoch kafka.LeaderEpoch) bool {
	if !p.Tier().MayHaveEvicted() {
		return false
	}
	known, _ := p.log.EpochFloor(epoch)
	return known == kafka.NoLeaderEpoch
}
