package txn

import (
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// The records use Kafka's TransactionLogKey and TransactionLogValue formats. See
// docs/internals/format/transaction-state.md.
const (
	keyVersion   = 0
	valueVersion = 1 // the first value version with tagged fields

	tagNextProducer = 1 // Kafka's tag for the next producer id
	tagVersion      = 2 // Kafka's tag for the transaction version
	tagHoldfast     = 10_000

	minTopicBytes = 3 // the smallest encoded size of one topic in a record value
)

// CorruptionError reports a record of __transaction_state that is damaged or that this version of the broker cannot
// have written.
type CorruptionError struct {
	What  string // the damaged part of the record: "key" or "value"
	Cause error
}

func (e *CorruptionError) Error() string {
	return fmt.Sprintf("replay transaction state: damaged %s: %v", e.What, e.Cause)
}

func (e *CorruptionError) Unwrap() error { return e.Cause }

var (
	errVersion    = errors.New("unknown version")
	errImpossible = errors.New("fields are missing or contradict each other")
)

func encodeKey(id string) []byte {
	dst := make([]byte, 0, 4+len(id))
	dst = bin.AppendInt16(dst, keyVersion)
	return bin.AppendString(dst, id, false)
}

func decodeKey(b []byte) (id string, known bool, err error) {
	r := bin.NewReader(b)
	if version := r.Int16(); r.OK() && version != keyVersion {
		return "", false, nil
	}
	id = string(r.StringSpan(false))
	if err := r.Done(); err != nil {
		return "", false, &CorruptionError{What: "key", Cause: err}
	}
	return id, true, nil
}

// recordBytes returns the maximum size in a batch of the record for a transactional id with these partitions, in
// any transaction state.
func recordBytes(id string, partitions []Partition) int {
	const fixed, perTopic = 128, 36
	size := recordOverhead + fixed + len(id) + 8*len(partitions)
	for rest := partitions; len(rest) > 0; rest = rest[topicRun(rest):] {
		size += perTopic + len(rest[0].Topic)
	}
	return size
}

// topicRun returns how many entries at the start of `partitions` belong to the same topic.
func topicRun(partitions []Partition) int {
	n := 1
	for n < len(partitions) && partitions[n].ID == partitions[0].ID && partitions[n].Topic == partitions[0].Topic {
		n++
	}
	return n
}

// recordProducer returns the producer id and epoch for Kafka's standard fields of the record. While a transaction
// is ending, these are the id and epoch of the markers.
func (s *saved) recordProducer() Producer {
	if s.state.Ending() {
		return Producer{ID: s.txn.ID, Epoch: s.markerEpoch}
	}
	return s.producer
}

func encodeValue(s *saved) []byte {
	dst := make([]byte, 0, recordBytes("", s.partitions))
	dst = bin.AppendInt16(dst, valueVersion)
	dst = appendProducer(dst, s.recordProducer())
	dst = bin.AppendInt32(dst, s.timeout)
	dst = bin.AppendInt8(dst, int8(s.state))
	dst = appendPartitions(dst, s.partitions)
	dst = bin.AppendInt64(dst, int64(s.updated))
	dst = bin.AppendInt64(dst, int64(s.began))
	if s.producer.ID == s.recordProducer().ID {
		dst = bin.AppendUvarint(dst, 2)
	} else {
		dst = bin.AppendUvarint(dst, 3)
		dst = bin.AppendUvarint(dst, tagNextProducer)
		dst = bin.AppendUvarint(dst, 8)
		dst = bin.AppendInt64(dst, int64(s.producer.ID))
	}
	dst = bin.AppendUvarint(dst, tagVersion)
	dst = bin.AppendUvarint(dst, 2)
	dst = bin.AppendInt16(dst, int16(s.txn.Version))
	dst = bin.AppendUvarint(dst, tagHoldfast)
	return bin.CloseTag(appendExtension(dst, s), len(dst))
}

func appendExtension(dst []byte, s *saved) []byte {
	dst = appendProducer(dst, s.producer)
	dst = appendProducer(dst, s.last.of)
	dst = bin.AppendInt8(dst, int8(s.last.step))
	dst = bin.AppendInt8(dst, int8(s.trust))
	dst = appendProducer(dst, s.txn.Producer)
	dst = bin.AppendInt64(dst, s.txn.Number)
	dst = bin.AppendBool(dst, s.sole)
	dst = bin.AppendBool(dst, s.commit)
	dst = bin.AppendInt8(dst, int8(s.cause))
	return bin.AppendInt16(dst, int16(s.markerEpoch))
}

func readExtension(r *bin.Reader, s *saved) {
	s.producer = readProducer(r)
	s.last.of = readProducer(r)
	s.last.step = step(r.Int8())
	s.trust = trust(r.Int8())
	s.txn.Producer = readProducer(r)
	s.txn.Number = r.Int64()
	s.sole = r.Bool()
	s.commit = r.Bool()
	s.cause = Cause(r.Int8())
	s.markerEpoch = kafka.ProducerEpoch(r.Int16())
}

func appendProducer(dst []byte, p Producer) []byte {
	return bin.AppendInt16(bin.AppendInt64(dst, int64(p.ID)), int16(p.Epoch))
}

func readProducer(r *bin.Reader) Producer {
	return Producer{ID: kafka.ProducerID(r.Int64()), Epoch: kafka.ProducerEpoch(r.Int16())}
}

func appendPartitions(dst []byte, partitions []Partition) []byte {
	topics := 0
	for rest := partitions; len(rest) > 0; rest = rest[topicRun(rest):] {
		topics++
	}
	dst = bin.AppendCount(dst, topics, true)
	for len(partitions) > 0 {
		run := partitions[:topicRun(partitions)]
		partitions = partitions[len(run):]
		dst = bin.AppendString(dst, run[0].Topic, true)
		dst = bin.AppendCount(dst, len(run), true)
		for _, p := range run {
			dst = bin.AppendInt32(dst, int32(p.Index))
		}
		dst = bin.AppendUvarint(dst, 1)
		dst = bin.AppendUvarint(dst, tagHoldfast)
		dst = bin.AppendUvarint(dst, uint32(len(run[0].ID)+4*len(run)))
		dst = bin.AppendUUID(dst, run[0].ID)
		for _, p := range run {
			dst = bin.AppendInt32(dst, int32(p.LeaderEpoch))
		}
	}
	return dst
}

func readPartitions(r *bin.Reader) []Partition {
	var partitions []Partition
	for topics := r.NullableCount(true, minTopicBytes); topics > 0 && r.OK(); topics-- {
		name, first := string(r.StringSpan(true)), len(partitions)
		for n := r.Count(true, 4); n > 0 && r.OK(); n-- {
			partitions = append(partitions, Partition{Topic: name, Index: kafka.PartitionIndex(r.Int32())})
		}
		var id kafka.TopicID
		readTags(r, func(tag int64) {
			if tag != tagHoldfast {
				return
			}
			id = r.UUID()
			for i := first; i < len(partitions); i++ {
				partitions[i].ID = id
				partitions[i].LeaderEpoch = kafka.LeaderEpoch(r.Int32())
			}
		})
		if id.IsZero() {
			r.Fail(errImpossible) // Without a topic id, the marker would be treated as done, as if its topic were deleted.
		}
	}
	slices.SortFunc(partitions, comparePartitions)
	return slices.CompactFunc(partitions, samePartition)
}

// readTags calls `read` for each tagged field, and skips the bytes that `read` does not consume. A later version
// may therefore append data to a field.
func readTags(r *bin.Reader, read func(tag int64)) {
	last := int64(-1)
	for n := r.TagCount(); n > 0 && r.OK(); n-- {
		tag, rest := r.OpenTag(last)
		read(tag)
		r.SkipTag(rest)
		last = tag
	}
}

func decodeValue(b []byte) (saved, error) {
	r := bin.NewReader(b)
	if version := r.Int16(); r.OK() && version != valueVersion {
		return saved{}, &CorruptionError{What: "value", Cause: errVersion}
	}
	s := saved{producer: noProducer}
	head := readProducer(&r)
	s.timeout = r.Int32()
	s.state = State(r.Int8())
	s.partitions = readPartitions(&r)
	s.updated = kafka.Timestamp(r.Int64())
	s.began = kafka.Timestamp(r.Int64())
	readTags(&r, func(tag int64) {
		switch tag {
		case tagVersion:
			s.txn.Version = int8(r.Int16())
		case tagHoldfast:
			readExtension(&r, &s)
		}
	})
	if err := r.Done(); err != nil {
		return saved{}, &CorruptionError{What: "value", Cause: err}
	}
	if !s.inRange() || !s.consistent() || head != s.recordProducer() {
		return saved{}, &CorruptionError{What: "value", Cause: errImpossible}
	}
	return s, nil
}

func (s *saved) inRange() bool {
	return s.state >= Empty && s.state <= CompleteAbort &&
		s.last.step >= noStep && s.last.step <= initialized &&
		s.trust >= intact && s.trust <= inDoubt &&
		s.cause >= ByClient && s.cause <= ByResolution &&
		s.producer.ID >= 0 && s.producer.Epoch >= 0 && s.timeout > 0 && s.txn.Number >= 0
}

func (s *saved) consistent() bool {
	switch {
	case s.state.idle():
		return len(s.partitions) == 0 && s.trust != inDoubt
	case s.txn.Number == 0, s.txn.ID < 0, s.txn.Epoch < 0, s.txn.Epoch > lastEpoch, s.txn.Version != 1 && s.txn.Version != 2:
		return false
	case s.state == Ongoing:
		return s.txn.Producer == s.producer && s.trust != outdated
	}
	return s.commit == (s.state == PrepareCommit) && (s.markerEpoch == s.txn.Epoch || s.markerEpoch == s.txn.Epoch+1)
}
