package partition

import (
	"errors"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/producer"
)

// likeness says how a batch compares with the stored one that has its numbers: the same
// producer id, epoch and sequences.
type likeness uint8

const (
	notCompared likeness = iota
	alike
	different  // somebody guessed the producer id, or a client uses its numbers twice
	gone       // the stored one was deleted or given up, or lacks records since it was compacted
	unreadable // the stored one is damaged, and may be repaired
)

// twin is that stored batch. What was found out about it holds for a leader epoch, because
// a log is cut only while its replica follows.
type twin struct {
	epoch      kafka.LeaderEpoch
	base, last kafka.Offset
	likeness   likeness
}

// compare reads the twin of the batch in sent. It is called without the lock: the disk may
// be slow, and both batches may have to be decompressed.
func (p *Partition) compare(t twin, sent []byte, rules record.Rules) twin {
	stored, err := p.readBatch(t)
	equal := false
	if err == nil && isTwin(stored, sent) {
		equal, err = record.SameRecords(stored, sent, rules)
	} else if err == nil {
		err = log.ErrOffsetOutOfRange
	}
	switch {
	case errors.Is(err, log.ErrOffsetOutOfRange):
		t.likeness = gone
	case err != nil:
		p.tellUnreadable(err)
		t.likeness = unreadable
	case equal:
		t.likeness = alike
	default:
		t.likeness = different
	}
	return t
}

// readBatch returns the bytes of the stored batch that holds t's last offset. Damage must not
// look like another batch, so they are verified.
func (p *Partition) readBatch(t twin) ([]byte, error) {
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

// isTwin reports whether the stored batch still is what the producer table remembers, with
// all of its records.
func isTwin(stored, sent []byte) bool {
	a, err := record.ParseHeader(stored)
	b, err2 := record.ParseHeader(sent)
	return err == nil && err2 == nil && a.ProducerID == b.ProducerID && a.ProducerEpoch == b.ProducerEpoch &&
		a.BaseSequence == b.BaseSequence && a.Count == b.Count
}

// repeatedLocked answers a batch whose numbers the log has already. If it is a retry, the
// answer has the first offsets, and waits until they are committed. The result may ask for a
// comparison instead, after which the batch is tried again with r.twin set.
func (p *Partition) repeatedLocked(r AppendRequest, c *config.Topic, h record.Header, v producer.Verdict) AppendResult {
	producers, epoch := p.producersLocked(), p.mu.lead.Epoch()
	if r.twin.likeness == notCompared || r.twin.epoch != epoch || r.twin.base != v.Base {
		return AppendResult{compare: &twin{epoch: epoch, base: v.Base, last: v.Last}}
	}
	known := ownerKnown(producers, h, r.Owner)
	switch {
	case r.twin.likeness == different, r.twin.likeness == gone && !known:
		return p.refuseProducer("another batch has this producer id, epoch and sequence")
	case r.twin.likeness == unreadable: // whoever asks: it may be the only copy
		return AppendResult{Code: kafka.ErrKafkaStorageError,
			Message: "the batch may be a retry, and the stored one that it has to be compared with is damaged"}
	}
	if producers.Admits(h, r.Owner) {
		producers.Own(h, r.Owner)
	}
	result := AppendResult{AppendTime: kafka.NoTimestamp, LogStart: p.log.Start(), Origin: producer.OriginOf(h),
		Receipt: Receipt{Epoch: epoch, Base: v.Base, End: v.Last.Add(1)}}
	if c.LogAppendTime {
		result.AppendTime = v.AppendTime
	}
	result.Waiting = p.parkLocked(result.Receipt.End, r)
	return result
}

// ownerKnown reports whether a producer's epoch is known to be somebody's, or nobody is asked
// about it. After a fail-over it is not known.
func ownerKnown(producers *producer.Table, h record.Header, who producer.Owner) bool {
	return who == producer.Owner{} || producers.Owns(h, who)
}

// isBegun reports whether the first batch of a producer's epoch is out of order: there is another
// first one.
func isBegun(h record.Header, err error) bool {
	return h.BaseSequence == 0 && errors.Is(err, kafka.ErrOutOfOrderSequenceNumber)
}

// refuseProducer refuses a batch with a code that clients answer with a new producer id or
// epoch, if they hear where the log starts.
func (p *Partition) refuseProducer(why string) AppendResult {
	return AppendResult{Code: kafka.ErrUnknownProducerID, LogStart: p.log.Start(), Message: why}
}
