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

import (
	"errors"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func (a *API) listOffsets(r *Request) (*Reply, Pending) {
	q := wire.NewListOffsetsRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	out := wire.NewListOffsetsResponse()
	for i := range q.Topics {
		t := wire.ListOffsetsResponseTopic{Topic: q.Topics[i].Topic}
		for j := range q.Topics[i].Partitions {
			p := a.listOffset(r, t.Topic, &q.Topics[i].Partitions[j], q.IsolationLevel == 1)
			if r.Header.Version == 0 {
				p.OldStyleOffsets = a.oldStyleOffsets(r, t.Topic, q.Topics[i].Partitions[j], p)
			}
			t.Partitions = append(t.Partitions, p)
		}
		out.Topics = append(out.Topics, t)
	}
	return respond(r, &out), nil
}

func (a *API) listOffset(r *Request, topic string, in *wire.ListOffsetsRequestTopicPartition, committed bool) wire.ListOffsetsResponseTopicPartition {
	out := wire.NewListOffsetsResponseTopicPartition()
	out.Partition = in.Partition
	part, code := a.usableByName(r.Conn, wire.KeyListOffsets, topic, in.Partition)
	if code == kafka.ErrNone && !understands(r.Header.Version, kafka.Timestamp(in.Timestamp)) {
		code = kafka.ErrUnsupportedVersion
	}
	if code != kafka.ErrNone {
		out.ErrorCode = int16(code)
		return out
	}
	at, found, err := part.LookUp(kafka.Timestamp(in.Timestamp), kafka.LeaderEpoch(in.CurrentLeaderEpoch), committed)
	switch {
	case errors.As(err, &code):
		out.ErrorCode = int16(code)
	case err != nil:
		a.o.Log.Error("lookup by timestamp failed", "topic", topic, "partition", in.Partition, "error", err)
		out.ErrorCode = int16(kafka.ErrKafkaStorageError)
	case found:
		out.Timestamp, out.Offset, out.LeaderEpoch = int64(at.Timestamp), int64(at.Offset), int32(at.Epoch)
	}
	return out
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
func (a *API) oldStyleOffsets(r *Request, topic string, in wire.ListOffsetsRequestTopicPartition, found wire.ListOffsetsResponseTopicPartition) (offsets []int64) {
	if found.ErrorCode != 0 || in.MaxNumOffsets < 1 {
		return nil
	}
	if found.Offset < 0 {
		in.Timestamp = int64(kafka.TimestampLatest)
		found = a.listOffset(r, topic, &in, false)
	}
	offsets = []int64{found.Offset}
	in.Timestamp = int64(kafka.TimestampEarliest)
	if start := a.listOffset(r, topic, &in, false); in.MaxNumOffsets > 1 && start.Offset < found.Offset {
		offsets = append(offsets, start.Offset)
	}
	return offsets
}
