package api

// DeleteRecords, key 21, versions 0 to 2: raises the log start offset (KIP-107).
//
// Behaviours: offset -1 means the high watermark; an offset above it is
// OFFSET_OUT_OF_RANGE; when the answer leaves, the new start is durable on every in-sync
// replica, so that no new leader brings the records back. Where one does not come to it in
// time, the answer is REQUEST_TIMED_OUT. Two offsets of our own are about compaction (compact.go).

import (
	"context"
	"time"

	"holdfast/internal/clock"
	"holdfast/internal/kafka"
	"holdfast/internal/partition"
	"holdfast/internal/wire"
)

func (a *API) deleteRecords(r *Request) (*Reply, Pending) {
	q := wire.NewDeleteRecordsRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	compacting := a.newCompacting(r, &q)
	return nil, a.later(r, time.Duration(q.TimeoutMillis)*time.Millisecond, func(ctx context.Context) wire.Message {
		out := wire.NewDeleteRecordsResponse()
		var parts []*partition.Partition
		for i := range q.Topics {
			t := wire.DeleteRecordsResponseTopic{Topic: q.Topics[i].Topic}
			for _, in := range q.Topics[i].Partitions {
				if answer, is := compacting.answer(ctx, t.Topic, in); is {
					parts, t.Partitions = append(parts, nil), append(t.Partitions, answer)
					continue
				}
				part, low, code := a.deleteBefore(r.Conn, t.Topic, in)
				parts = append(parts, part)
				t.Partitions = append(t.Partitions, wire.DeleteRecordsResponseTopicPartition{
					Partition: in.Partition, LowWatermark: int64(low), ErrorCode: int16(code)})
			}
			out.Topics = append(out.Topics, t)
		}
		for i := range out.Topics {
			for k := range out.Topics[i].Partitions {
				if p := &out.Topics[i].Partitions[k]; p.ErrorCode == int16(kafka.ErrNone) && parts[0] != nil {
					p.ErrorCode = int16(a.awaitStart(ctx, parts[0], kafka.Offset(p.LowWatermark)))
				}
				parts = parts[1:]
			}
		}
		return &out
	})
}

// startPause is how long a look at the log starts of followers waits for the next.
const startPause = 2 * time.Millisecond

// awaitStart waits until every in-sync replica's log starts at start.
func (a *API) awaitStart(ctx context.Context, part *partition.Partition, start kafka.Offset) kafka.ErrorCode {
	for {
		if all, code := part.StartsAt(start); all || code != kafka.ErrNone {
			return code
		}
		if !clock.Wait(ctx, a.o.Clock, startPause, nil) {
			return kafka.ErrRequestTimedOut
		}
	}
}

func (a *API) deleteBefore(c *Conn, topic string, in wire.DeleteRecordsRequestTopicPartition) (*partition.Partition, kafka.Offset, kafka.ErrorCode) {
	if code := a.refusal(c, wire.KeyDeleteRecords, "Topics", topic); code != kafka.ErrNone {
		return nil, kafka.NoOffset, code
	}
	if isInternal(topic) {
		return nil, kafka.NoOffset, kafka.ErrInvalidTopicException
	}
	part, code := a.byName(topic, in.Partition)
	if code != kafka.ErrNone {
		return nil, kafka.NoOffset, code
	}
	low, code := part.DeleteRecords(kafka.Offset(in.Offset))
	return part, low, code
}
