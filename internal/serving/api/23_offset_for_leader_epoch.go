package api

// OffsetForLeaderEpoch, key 23, versions 0 to 4: where a leader epoch ends, so
// that a client can notice that its position was cut off (KIP-101, KIP-279,
// KIP-320).
//
// Deviations from Apache Kafka:
//   - The replica id does not count: everybody needs the rights of a consumer.
//   - After a forced recovery of a tiered partition, the answer may wait for the store, and
//     is KAFKA_STORAGE_ERROR if the store does not answer in time.

import (
	"context"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
)

// epochLookup is the look-up for one partition of a request.
type epochLookup struct {
	part            *partition.Partition
	epoch, believed kafka.LeaderEpoch
	out             *wire.OffsetForLeaderEpochResponseTopicPartition
}

func (a *API) offsetForLeaderEpoch(r *Request) (*Reply, Pending) {
	q := wire.NewOffsetForLeaderEpochRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	out := wire.NewOffsetForLeaderEpochResponse()
	var inStore []epochLookup
	for _, asked := range q.Topics {
		t := wire.OffsetForLeaderEpochResponseTopic{Topic: asked.Topic,
			Partitions: make([]wire.OffsetForLeaderEpochResponseTopicPartition, len(asked.Partitions))}
		for j, in := range asked.Partitions {
			part, code := a.usableByName(r.Conn, wire.KeyOffsetForLeaderEpoch, t.Topic, in.Partition)
			l := epochLookup{part, kafka.LeaderEpoch(in.LeaderEpoch), kafka.LeaderEpoch(in.CurrentLeaderEpoch), &t.Partitions[j]}
			*l.out = wire.NewOffsetForLeaderEpochResponseTopicPartition()
			l.out.Partition = in.Partition
			var end partition.EpochEnd
			if code == kafka.ErrNone {
				end, code = part.EndOfEpoch(l.epoch, l.believed)
			}
			if code == kafka.ErrNone && part.IsLowerBound(end) {
				inStore = append(inStore, l)
			} else {
				l.answer(end, code)
			}
		}
		out.Topics = append(out.Topics, t)
	}
	if len(inStore) == 0 {
		return respond(r, &out), nil
	}
	return nil, a.later(r, storeLookupWait, func(ctx context.Context) wire.Message {
		sideBySide(min(len(inStore), storeLookupsMax), func(first int) {
			for i := first; i < len(inStore); i += storeLookupsMax {
				l := inStore[i]
				l.answer(l.part.EndOfEpochInStore(ctx, l.epoch, l.believed))
			}
		})
		return &out
	})
}

func (l epochLookup) answer(end partition.EpochEnd, code kafka.ErrorCode) {
	l.out.ErrorCode = int16(code)
	if code == kafka.ErrNone {
		l.out.LeaderEpoch, l.out.EndOffset = int32(end.Epoch), int64(end.End)
	}
}
