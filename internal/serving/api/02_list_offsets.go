package api

// ListOffsets, key 2, versions 0 to 11.
//
//	1  one offset per partition; 2 isolation level; 4 leader epochs
//	6  flexible; 7 the largest timestamp (KIP-734); 8 earliest local (KIP-405)
//	9  latest tiered (KIP-1005); 10 the client's time-out (KIP-1075)
//	11 earliest not yet tiered (KIP-1023)
//
// Deviations from Apache Kafka:
//   - The replica id does not count: everybody is answered as a consumer, by the
//     leader. kafka-python 3.0.0 to 3.0.11 leaves it at 0.
//   - Version 0, which Kafka 4 has removed, is answered: consumers of librdkafka
//     before 1.6 ask in it where a partition begins. It returns the offset of
//     version 1, and the log start if more than one is wanted, not the first
//     offsets of segments.
//   - A record of an attached restore point has leader epoch -1. So has an evicted earliest
//     offset whose epoch the log has forgotten, because that look-up does not read the store.
//   - A look-up that the store does not answer in time gets KAFKA_STORAGE_ERROR, where
//     Kafka answers REQUEST_TIMED_OUT.

import (
	"context"
	"errors"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
)

// storeLookupWait limits how long a request waits for the store. It is below the request timeout of most clients.
const storeLookupWait = 25 * time.Second

// storeLookupsMax limits the concurrent look-ups in the store for one request.
const storeLookupsMax = 16

// offsetLookup is the look-up for one partition of a request.
type offsetLookup struct {
	topic string
	part  *partition.Partition
	in    wire.ListOffsetsRequestTopicPartition
	out   *wire.ListOffsetsResponseTopicPartition
}

func (a *API) listOffsets(r *Request) (*Reply, Pending) {
	q := wire.NewListOffsetsRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	out, version, committed := wire.NewListOffsetsResponse(), r.Header.Version, q.IsolationLevel == 1
	var inStore []offsetLookup
	for _, asked := range q.Topics {
		t := wire.ListOffsetsResponseTopic{Topic: asked.Topic,
			Partitions: make([]wire.ListOffsetsResponseTopicPartition, len(asked.Partitions))}
		for j, in := range asked.Partitions {
			l := offsetLookup{topic: t.Topic, in: in, out: &t.Partitions[j]}
			*l.out = wire.NewListOffsetsResponseTopicPartition()
			l.out.Partition = in.Partition
			var code kafka.ErrorCode
			l.part, code = a.usableByName(r.Conn, wire.KeyListOffsets, t.Topic, in.Partition)
			if code == kafka.ErrNone && !understands(version, kafka.Timestamp(in.Timestamp)) {
				code = kafka.ErrUnsupportedVersion
			}
			if l.out.ErrorCode = int16(code); code != kafka.ErrNone {
				continue
			}
			at, found, err := l.part.LookUp(kafka.Timestamp(in.Timestamp), kafka.LeaderEpoch(in.CurrentLeaderEpoch), committed)
			if errors.Is(err, partition.ErrEvicted) {
				inStore = append(inStore, l)
			} else {
				a.answerLookup(l, version, at, found, err)
			}
		}
		out.Topics = append(out.Topics, t)
	}
	if len(inStore) == 0 {
		return respond(r, &out), nil
	}
	wait := storeLookupWait
	if version >= 10 && q.TimeoutMillis > 0 {
		wait = min(wait, millis(q.TimeoutMillis))
	}
	return nil, a.later(r, wait, func(ctx context.Context) wire.Message {
		a.lookUpInStore(ctx, inStore, version, committed)
		return &out
	})
}

// lookUpInStore answers the look-ups whose answer may be an evicted record.
func (a *API) lookUpInStore(ctx context.Context, list []offsetLookup, version int16, committed bool) {
	sideBySide(min(len(list), storeLookupsMax), func(first int) {
		for i := first; i < len(list); i += storeLookupsMax {
			l := list[i]
			ts, epoch := kafka.Timestamp(l.in.Timestamp), kafka.LeaderEpoch(l.in.CurrentLeaderEpoch)
			at, found, err := l.part.LookUpInStore(ctx, ts, epoch, committed)
			a.answerLookup(l, version, at, found, err)
		}
	})
}

func (a *API) answerLookup(l offsetLookup, version int16, at partition.OffsetAt, found bool, err error) {
	var code kafka.ErrorCode
	switch {
	case errors.As(err, &code):
	case err != nil:
		a.o.Log.Error("lookup by timestamp failed", "topic", l.topic, "partition", l.in.Partition, "error", err)
		code = kafka.ErrKafkaStorageError
	case found:
		l.out.Timestamp, l.out.Offset, l.out.LeaderEpoch = int64(at.Timestamp), int64(at.Offset), int32(at.Epoch)
	}
	if l.out.ErrorCode = int16(code); version == 0 {
		l.out.OldStyleOffsets = l.oldStyleOffsets()
	}
}

// understands reports whether a version may ask for a timestamp: the special ones came one
// after the other.
func understands(version int16, ts kafka.Timestamp) bool {
	switch ts {
	case kafka.TimestampMax:
		return version >= 7
	case kafka.TimestampEarliestLocal:
		return version >= 8
	case kafka.TimestampLatestTiered:
		return version >= 9
	case kafka.TimestampEarliestPending:
		return version >= 11
	}
	return ts >= kafka.TimestampEarliest
}

// oldStyleOffsets is the answer of version 0: offsets before a time, the latest first.
// Where no record is that late, they begin with the end of the log.
func (l offsetLookup) oldStyleOffsets() (offsets []int64) {
	if l.out.ErrorCode != 0 || l.in.MaxNumOffsets < 1 {
		return nil
	}
	offsetOf := func(ts kafka.Timestamp) int64 {
		at, _, err := l.part.LookUp(ts, kafka.LeaderEpoch(l.in.CurrentLeaderEpoch), false)
		if err != nil {
			return int64(kafka.NoOffset)
		}
		return int64(at.Offset)
	}
	if offsets = []int64{l.out.Offset}; offsets[0] < 0 {
		offsets[0] = offsetOf(kafka.TimestampLatest)
	}
	if start := offsetOf(kafka.TimestampEarliest); l.in.MaxNumOffsets > 1 && start < offsets[0] {
		offsets = append(offsets, start)
	}
	return offsets
}
