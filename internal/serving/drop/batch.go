package drop

import (
	"time"

	"holdfast/internal/protocol/kafka"
)

// Batch describes a produced batch that a broker has appended or rejected.
type Batch struct {
	Writer
	Client
	Stream
	Sequence kafka.Sequence
	Records  int32
	Stamp    kafka.Timestamp // The timestamp of the first record, or NoTimestamp if unknown.
	At       time.Time

	// Code is the error returned to the producer. The fields below it matter only for a rejected batch.
	Code        kafka.ErrorCode
	Authorized  bool              // See Cause.Authorized.
	LeaderEpoch kafka.LeaderEpoch // The partition's leader epoch if this broker is the leader, and otherwise NoLeaderEpoch.
	// WasAppended is true if the batch was already reported as appended, but then was not committed in time.
	WasAppended bool
}

// Stream is the scope of an idempotent producer's sequence numbers: one producer id and epoch in one partition.
type Stream struct {
	TopicID   kafka.TopicID        `json:"topic_id"` // Zero if the topic does not exist.
	Partition kafka.PartitionIndex `json:"partition"`
	Producer  kafka.ProducerID     `json:"producer_id"`
	Epoch     kafka.ProducerEpoch  `json:"producer_epoch"`
}

// batchOutcome classifies what a produce response means for the records of a batch.
type batchOutcome int

const (
	isAppended batchOutcome = iota
	isLost
	isRefused
	isRetryPending
	isUnknown
)

func (b *Batch) outcome() batchOutcome {
	switch {
	case b.Code == kafka.ErrNone:
		return isAppended
	// A storage error can occur after the append, so the records may not be lost.
	case b.Delivery == AcksZero && b.Code != kafka.ErrKafkaStorageError:
		return isLost
	case isAboutProducer(b.Code):
		return isUnknown
	case !b.Code.Retriable() && !b.willBeSplit():
		return isRefused
	case b.hasTrackableRetries() && b.Sequence >= 0 && !b.TopicID.IsZero():
		return isRetryPending
	default:
		return isUnknown
	}
}

// isAboutProducer reports whether clients recover from the error by resending with new sequence numbers or in a new
// transaction, which makes the retry impossible to track.
func isAboutProducer(code kafka.ErrorCode) bool {
	switch code {
	case kafka.ErrOutOfOrderSequenceNumber, kafka.ErrDuplicateSequenceNumber, kafka.ErrUnknownProducerID, kafka.ErrInvalidProducerEpoch,
		kafka.ErrProducerFenced, kafka.ErrInvalidProducerIDMapping, kafka.ErrInvalidTxnState, kafka.ErrTransactionAbortable,
		kafka.ErrConcurrentTransactions:
		return true
	default:
		return false
	}
}

func (b *Batch) willBeSplit() bool {
	isTooLarge := b.Code == kafka.ErrMessageTooLarge || b.Code == kafka.ErrRecordListTooLarge && b.Software == KafkaPython
	return isTooLarge && b.Records > 1 && b.splits()
}

func (b *Batch) lastSequence() kafka.Sequence { return b.Sequence.Add(b.Records - 1) }

func (b *Batch) entry(kind Kind) Entry {
	cause := Cause{Kind: kind, Code: b.Code, Authorized: b.Authorized, InTransaction: b.Delivery == Transactional}
	return Entry{b.Writer, b.Client, Evidence{cause, int64(b.Records), b.At, b.At}}
}
