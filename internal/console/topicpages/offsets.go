package topicpages

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/console"
	"holdfast/internal/ops/leaders"
	"holdfast/internal/protocol/wire"
)

// topicPartition identifies one partition of a topic.
type topicPartition struct {
	topic     string
	partition int32
}

// offsetRange is the range of offsets that a consumer can read, from the log start offset to the high watermark.
type offsetRange struct{ start, end int64 }

// offsetRangesOf fetches the start and end offsets of the topics' partitions from their leaders. It needs only
// DESCRIBE permission on the topics. Partitions without a response are omitted.
func offsetRangesOf(ctx context.Context, r *console.Request, topics []topic) map[topicPartition]offsetRange {
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	var partitions []leaders.Partition
	for _, t := range topics {
		for _, p := range t.partitions {
			partitions = append(partitions, leaders.Partition{Topic: t.name, Number: p.Partition, Leader: p.Leader})
		}
	}
	found := (&leaders.Reader{Client: r.Conn.Client}).ListOffsets(ctx, partitions, leaders.Start, leaders.End)
	all := map[topicPartition]offsetRange{}
	for _, p := range partitions {
		if start, end := found[0][p.Topic][p.Number], found[1][p.Topic][p.Number]; start.Err == nil && end.Err == nil {
			all[topicPartition{p.Topic, p.Number}] = offsetRange{start.Offset, end.Offset}
		}
	}
	return all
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
