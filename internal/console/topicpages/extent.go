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

// place is a partition of a topic.
type place struct {
	topic     string
	partition int32
}

// span is the offsets that a consumer can read: from the log start up to the high watermark.
type span struct{ start, end int64 }

// The timestamps of ListOffsets that stand for the ends of a log.
const (
	latest   = -1
	earliest = -2
)

// spansOf asks the leaders. That takes no right but to describe the topics. Partitions without an answer are left out.
func spansOf(ctx context.Context, r *console.Request, topics []topic) map[place]span {
	led := map[int32][]place{}
	for _, t := range topics {
		for _, p := range t.partitions {
			if p.Leader >= 0 {
				led[p.Leader] = append(led[p.Leader], place{t.name, p.Partition})
			}
		}
	}
	told := askEach(ctx, slices.Collect(maps.Keys(led)), func(ctx context.Context, id int32) (map[place]span, error) {
		leader := broker(r, id)
		starts, err := listOffsets(ctx, leader, led[id], earliest)
		if err != nil {
			return nil, err
		}
		ends, err := listOffsets(ctx, leader, led[id], latest)
		spans := map[place]span{}
		for at, end := range ends {
			if start, ok := starts[at]; ok {
				spans[at] = span{start, end}
			}
		}
		return spans, err
	})
	all := map[place]span{}
	for _, spans := range told.of {
		maps.Copy(all, spans)
	}
	return all
}

// listOffsets takes places in which those of a topic stand together.
func listOffsets(ctx context.Context, leader kmsg.Requestor, places []place, timestamp int64) (map[place]int64, error) {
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
	answer, err := q.RequestWith(ctx, leader)
	if err != nil {
		return nil, err
	}
	offsets := map[place]int64{}
	for _, t := range answer.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode == 0 {
				offsets[place{t.Topic, p.Partition}] = p.Offset
			}
		}
	}
	return offsets, nil
}

// stored is the size of a replica, and how far it is compacted if that was asked.
type stored = wire.DescribeLogDirsResponseDirTopicPartition

// logDirsOf is the question for the sizes of the topics' replicas. Without topics it is that for all.
func logDirsOf(topics ...topic) *wire.DescribeLogDirsRequest {
	q := &wire.DescribeLogDirsRequest{}
	for _, t := range topics {
		asked := wire.DescribeLogDirsRequestTopic{Topic: t.name}
		for _, p := range t.partitions {
			asked.Partitions = append(asked.Partitions, p.Partition)
		}
		q.Topics = append(q.Topics, asked)
	}
	return q
}

// askLogDirs needs the right to describe the cluster. The client's codec carries the fields that only ours knows as tags.
func askLogDirs(ctx context.Context, r *console.Request, brokers []int32, q *wire.DescribeLogDirsRequest) answers[map[place]stored] {
	const firstWithTags = 2
	question := q.Append(nil, firstWithTags)
	return askEach(ctx, brokers, func(ctx context.Context, id int32) (map[place]stored, error) {
		carrier := &kmsg.DescribeLogDirsRequest{Version: firstWithTags}
		if err := carrier.ReadFrom(question); err != nil {
			return nil, err
		}
		reply, err := carrier.RequestWith(ctx, broker(r, id))
		if err != nil {
			return nil, err
		}
		var answer wire.DescribeLogDirsResponse
		if err := answer.Decode(reply.AppendTo(nil), reply.Version); err != nil {
			return nil, err
		}
		replicas := map[place]stored{}
		for _, dir := range answer.Dirs {
			if err := kerr.ErrorForCode(dir.ErrorCode); err != nil {
				return nil, err
			}
			for _, t := range dir.Topics {
				for _, p := range t.Partitions {
					replicas[place{t.Topic, p.Partition}] = p
				}
			}
		}
		return replicas, kerr.ErrorForCode(answer.ErrorCode)
	})
}

// sum adds up figures of which some may be missing.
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
