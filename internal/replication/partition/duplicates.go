package partition

import (
	"bytes"
	"errors"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/producer"
)

// duplicateMatch is the result of comparing a produced batch with the stored batch that has the same producer id,
// epoch and sequence numbers.
type duplicateMatch uint8

const (
	notCompared duplicateMatch = iota
	alike
	different     // The records differ: another client guessed the producer id, or the producer reused its sequence numbers.
	gone          // The stored batch was deleted or lost records to compaction, and no checksum confirms the retry.
	declaredLost  // An operator has given up the stored batch.
	unreadable    // The stored batch is corrupt, and may yet be repaired.
	notDownloaded // The stored batch is evicted, and the store has failed or has not answered in time.
)

// storedDuplicate identifies the stored batch that has the same producer id, epoch and sequence numbers as a
// produced batch. The comparison result stays valid for one leader epoch, because only a follower truncates its
// log.
type storedDuplicate struct {
	epoch      kafka.LeaderEpoch
	base, last kafka.Offset
	checksum   producer.Checksum
	appendTime kafka.Timestamp
	match      duplicateMatch
}

// compareDuplicate compares the stored batch t with the produced batch. It runs without the partition lock, because the
// disk or the store may be slow, and both batches may need decompression.
func (p *Partition) compareDuplicate(t storedDuplicate, r *AppendRequest, rules record.Rules) duplicateMatch {
	stored, err := p.readBatch(t)
	if h, err := record.ParseHeader(stored); err == nil && h.IsGap() {
		return declaredLost
	}
	if errors.Is(err, log.ErrOffsetOutOfRange) || err == nil && !hasSameSequences(stored, r.Records) {
		return p.compareEvicted(t, r, rules)
	}
	equal := false
	if err == nil {
		equal, err = record.SameRecords(stored, r.Records, rules)
	}
	if err != nil {
		p.tellUnreadable(err)
	}
	return matchOf(equal, err)
}

// compareEvicted is compareDuplicate for a batch that is not in the local log. A download continues after the deadline,
// so that the client's next attempt finds the batch in the cache.
func (p *Partition) compareEvicted(t storedDuplicate, r *AppendRequest, rules record.Rules) duplicateMatch {
	if o := p.snapshot(); t.base < o.LogStart || t.base >= o.LocalStart {
		return compareChecksum(t, r.Records, rules)
	}
	expired := make(chan struct{})
	timer := p.clock.AfterFunc(r.StoreDeadline.Sub(p.clock.Now()), func() { close(expired) })
	defer timer.Stop()
	stored, err := p.readStoreUntil(expired, t.base, 1)
	if err != nil {
		return notDownloaded
	}
	// Batches in the store have no producer id, so their offsets identify them.
	switch h, err := record.ParseHeader(stored); {
	case h.IsGap():
		return declaredLost
	case err != nil, h.BaseOffset != t.base, h.BaseOffset+kafka.Offset(h.Count) != t.last+1:
		return gone
	}
	return matchOf(record.SameRecords(stored, r.Records, rules))
}

// compareChecksum is compareDuplicate for a batch whose records were deleted or compacted.
func compareChecksum(t storedDuplicate, sent []byte, rules record.Rules) duplicateMatch {
	if rules.LogAppendTime { // The checksum covers the time of the first append.
		sent = bytes.Clone(sent)
		record.SetLogAppendTime(sent, t.appendTime)
	}
	if t.checksum.Matches(sent) {
		return alike
	}
	return gone
}

// matchOf converts the result of record.SameRecords.
func matchOf(equal bool, err error) duplicateMatch {
	switch {
	case err != nil:
		return unreadable
	case equal:
		return alike
	}
	return different
}

// readBatch returns the stored batch that contains t.last. It verifies the bytes, so that corruption is not
// mistaken for a different batch.
func (p *Partition) readBatch(t storedDuplicate) ([]byte, error) {
	rng, err := p.log.ReadVerified(max(t.base, p.log.Start()), t.last+1, 0, true)
	if err != nil {
		return nil, err
	}
	if rng.Source == nil {
		return nil, log.ErrOffsetOutOfRange
	}
	defer rng.Source.Release()
	b := make([]byte, rng.Length)
	if n, err := rng.Source.ReadAt(b, rng.Position); n < len(b) {
		return nil, err
	}
	return b, nil
}

// hasSameSequences reports whether the stored batch has the same producer id, epoch, base sequence and record count
// as the batch `sent`.
func hasSameSequences(stored, sent []byte) bool {
	a, err := record.ParseHeader(stored)
	b, err2 := record.ParseHeader(sent)
	return err == nil && err2 == nil && a.ProducerID == b.ProducerID && a.ProducerEpoch == b.ProducerEpoch &&
		a.BaseSequence == b.BaseSequence && a.Count == b.Count
}

// duplicateLocked handles a produced batch whose sequence numbers are already in the log. For a true retry, it
// returns the original offsets, and the response waits until they are committed. The result may instead ask the
// caller to run compareDuplicate and to repeat the append with the outcome in the request.
func (p *Partition) duplicateLocked(r AppendRequest, c *config.Topic, h record.Header, v producer.Verdict) AppendResult {
	producers, epoch := p.producersLocked(), p.mu.lead.Epoch()
	if r.twin.match == notCompared || r.twin.epoch != epoch || r.twin.base != v.Base {
		return AppendResult{compare: &storedDuplicate{epoch: epoch, base: v.Base, last: v.Last,
			checksum: producers.ChecksumOf(h), appendTime: v.AppendTime}}
	}
	switch r.twin.match {
	case different:
		return p.refuseProducer("another batch has this producer id, epoch and sequence")
	case gone:
		return p.refuseProducer("the batch cannot be confirmed as a retry, because the one with its producer id, epoch and sequence " +
			"was deleted or compacted; send it with a new producer id or epoch")
	case declaredLost:
		return p.refuseProducer("the batch with this producer id, epoch and sequence was declared lost; " +
			"send it with a new producer id or epoch")
	case unreadable: // An equal checksum is not enough, because the corrupt batch may be the only copy.
		return AppendResult{Code: kafka.ErrKafkaStorageError,
			Message: "the batch may be a retry, and the stored one that it has to be compared with is damaged"}
	case notDownloaded:
		return AppendResult{Code: kafka.ErrKafkaStorageError,
			Message: "the batch may be a retry, and the evicted one that it has to be compared with could not be downloaded; send it again"}
	}
	if producers.Admits(h, r.Owner) {
		producers.Own(h, r.Owner)
	}
	result := AppendResult{AppendTime: kafka.NoTimestamp, LogStart: p.logStart(), Origin: producer.OriginOf(h),
		Receipt: Receipt{Epoch: epoch, Base: v.Base, End: v.Last.Add(1)}}
	if c.LogAppendTime {
		result.AppendTime = v.AppendTime
	}
	result.Waiting = p.parkLocked(result.Receipt.End, r)
	return result
}

// ownerKnown reports whether `who` is known to own the batch's producer id and epoch, or is empty so that no check
// applies. After a failover the owner is unknown.
func ownerKnown(producers *producer.Table, h record.Header, who producer.Owner) bool {
	return who == producer.Owner{} || producers.Owns(h, who)
}

// isEpochInUse reports whether a batch with sequence 0 was rejected as out of order, which means that this producer
// epoch already has batches.
func isEpochInUse(h record.Header, err error) bool {
	return h.BaseSequence == 0 && errors.Is(err, kafka.ErrOutOfOrderSequenceNumber)
}

// refuseProducer rejects a batch with UNKNOWN_PRODUCER_ID. The result includes the log start offset, which clients
// need before they recover with a new producer id or epoch.
func (p *Partition) refuseProducer(why string) AppendResult {
	return AppendResult{Code: kafka.ErrUnknownProducerID, LogStart: p.logStart(), Message: why}
}
