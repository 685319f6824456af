package topicpages

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/console"
	"holdfast/internal/protocol/wire"
)

// topicPartition identifies one partition of a topic.
type topicPartition struct {
	topic     string
	partition int32
}

// offsetRange is the range of offsets that a consumer can read, from the log start offset to the high watermark.
type offsetRange struct{ start, end int64 }

// These are the special ListOffsets timestamps that select the end and the start of a log.
const (
	latest   = -1
	earliest = -2
)

// offsetRangesOf fetches the start and end offsets of the topics' partitions from their leaders. It needs only
// DESCRIBE permission on the topics. Partitions without a response are omitted.
func offsetRangesOf(ctx context.Context, r *console.Request, topics []topic) map[topicPartition]offsetRange {
	led := map[int32][]topicPartition{}
	for _, t := range topics {
		for _, p := range t.partitions {
			if p.Leader >= 0 {
				led[p.Leader] = append(led[p.Leader], topicPartition{t.name, p.Partition})
			}
		}
	}
	results := queryBrokers(ctx, slices.Collect(maps.Keys(led)),
		func(ctx context.Context, id int32) (map[topicPartition]offsetRange, error) {
			leader := broker(r, id)
			starts, err := listOffsets(ctx, leader, led[id], earliest)
			if err != nil {
				return nil, err
			}
			ends, err := listOffsets(ctx, leader, led[id], latest)
			spans := map[topicPartition]offsetRange{}
			for at, end := range ends {
				if start, ok := starts[at]; ok {
					spans[at] = offsetRange{start, end}
				}
			}
			return spans, err
		})
	all := map[topicPartition]offsetRange{}
	for _, spans := range results.byBroker {
		maps.Copy(all, spans)
	}
	return all
}

// listOffsets sends one ListOffsets request to a leader, and omits partitions with errors from the result.
// Partitions of the same topic must be adjacent in `places`.
func listOffsets(ctx context.Context, leader kmsg.Requestor, places []topicPartition, timestamp int64) (map[topicPartition]int64, error) {
	q := kmsg.NewPtrListOffsetsRequest()
	for i, at := range places {
		if i == 0 || places[i-1].topic != at.topic {
			q.Topics = append(q.Topics, kmsg.ListOffsetsRequestTopic{Topic: at.topic})
		}
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = at.partition, timestamp
		last := &q.Topics[len(q.Topics)-1]
		last.Partitions = append(last.Partitions, p)
	}
	resp, err := q.RequestWith(ctx, leader)
	if err != nil {
		return nil, err
	}
	offsets := map[topicPartition]int64{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode == 0 {
				offsets[topicPartition{t.Topic, p.Partition}] = p.Offset
			}
		}
	}
	return offsets, nil
}

// logDirEntry is one replica's entry in a DescribeLogDirs response: its size and, if requested, its compaction
// progress.
type logDirEntry = wire.DescribeLogDirsResponseDirTopicPartition

// logDirsRequest builds a DescribeLogDirs request for the replicas of the topics. With no topics, the request
// covers all replicas.
func logDirsRequest(topics ...topic) *wire.DescribeLogDirsRequest {
	q := &wire.DescribeLogDirsRequest{}
	for _, t := range topics {
		requested := wire.DescribeLogDirsRequestTopic{Topic: t.name}
		for _, p := range t.partitions {
			requested.Partitions = append(requested.Partitions, p.Partition)
		}
		q.Topics = append(q.Topics, requested)
	}
	return q
}

// describeLogDirs sends a DescribeLogDirs request to each broker. The user needs DESCRIBE permission on the
// cluster. The messages are converted to and from franz-go's types, which carry Holdfast's extra fields as unknown
// tags.
func describeLogDirs(ctx context.Context, r *console.Request, brokers []int32,
	q *wire.DescribeLogDirsRequest) brokerResults[map[topicPartition]logDirEntry] {
	const firstWithTags = 2
	encoded := q.Append(nil, firstWithTags)
	return queryBrokers(ctx, brokers, func(ctx context.Context, id int32) (map[topicPartition]logDirEntry, error) {
		carrier := &kmsg.DescribeLogDirsRequest{Version: firstWithTags}
		if err := carrier.ReadFrom(encoded); err != nil {
			return nil, err
		}
		reply, err := carrier.RequestWith(ctx, broker(r, id))
		if err != nil {
			return nil, err
		}
		var decoded wire.DescribeLogDirsResponse
		if err := decoded.Decode(reply.AppendTo(nil), reply.Version); err != nil {
			return nil, err
		}
		replicas := map[topicPartition]logDirEntry{}
		for _, dir := range decoded.Dirs {
			if err := kerr.ErrorForCode(dir.ErrorCode); err != nil {
				return nil, err
			}
			for _, t := range dir.Topics {
				for _, p := range t.Partitions {
					replicas[topicPartition{t.Topic, p.Partition}] = p
				}
			}
		}
		return replicas, kerr.ErrorForCode(decoded.ErrorCode)
	})
}

// sum is a total that also counts how many of its terms were known and how many were missing.
type sum struct {
	Value          int64
	Known, Missing int
}

func (s *sum) add(value int64, known bool) {
	if !known {
		s.Missing++
		return
	}
	s.Value += value
	s.Known++
}
