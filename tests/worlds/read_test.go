package worlds_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/record"
)

// content is the committed records of a partition.
type content struct {
	records []*kgo.Record
	// stable is the LSO, which is below end while a transaction is open.
	start, stable, end int64
}

// describe fetches a topic's metadata from any broker, so the result may be stale.
func (s *site) describe(ctx context.Context, topic string) (kmsg.MetadataResponseTopic, error) {
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	answer, err := q.RequestWith(ctx, s.raw)
	if err != nil {
		return kmsg.MetadataResponseTopic{}, err
	}
	return answer.Topics[0], kerr.ErrorForCode(answer.Topics[0].ErrorCode)
}

// read reads a partition, and retries until the LSO is at least `reaches`, an offset that Holdfast has reported. A
// deposed leader may still respond, with fewer records.
func (s *site) read(topic string, partition int32, reaches int64) (c content) {
	s.w.insist(fmt.Sprintf("read %s-%d", topic, partition), func(ctx context.Context) (err error) {
		c, err = s.readOnce(ctx, topic, partition)
		if err == nil && c.stable < reaches {
			return fmt.Errorf("it ends at %d, below %d", c.stable, reaches)
		}
		return err
	})
	return c
}

// readOnce reads a partition with raw Fetch requests, because a consumer does not report when it has passed offsets
// without records.
func (s *site) readOnce(ctx context.Context, topic string, partition int32) (c content, _ error) {
	t, leader, err := s.leaderOf(ctx, topic, partition)
	if err != nil {
		return c, err
	}
	if c.start, err = listOffset(ctx, leader, topic, partition, earliest); err != nil {
		return c, err
	}
	for next := c.start; ; {
		got, after, err := fetch(ctx, leader, t, partition, next)
		if err != nil {
			return c, err
		}
		c.records, c.stable, c.end = append(c.records, got.Records...), got.LastStableOffset, got.HighWatermark
		if after >= c.stable {
			return c, nil
		}
		if after == next {
			return c, fmt.Errorf("nothing comes at offset %d, below the end %d", next, c.stable)
		}
		next = after
	}
}

func (s *site) leaderOf(ctx context.Context, topic string, partition int32) (kmsg.MetadataResponseTopic, *kgo.Broker, error) {
	t, err := s.describe(ctx, topic)
	if err != nil {
		return t, nil, err
	}
	if int(partition) >= len(t.Partitions) || t.Partitions[partition].Leader < 0 {
		return t, nil, errors.New("it has no leader")
	}
	return t, s.raw.Broker(int(t.Partitions[partition].Leader)), nil
}

// The timestamps with which ListOffsets asks for the ends of a log.
const (
	latest        = -1
	earliest      = -2
	earliestLocal = -4
)

// leaderOffset sends ListOffsets to the leader of partition 0.
func (s *site) leaderOffset(ctx context.Context, topic string, timestamp int64) (int64, error) {
	_, leader, err := s.leaderOf(ctx, topic, 0)
	if err != nil {
		return 0, err
	}
	return listOffset(ctx, leader, topic, 0, timestamp)
}

func listOffset(ctx context.Context, leader *kgo.Broker, topic string, partition int32, timestamp int64) (int64, error) {
	q := kmsg.NewPtrListOffsetsRequest()
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition, p.Timestamp = partition, timestamp
	q.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
	answer, err := q.RequestWith(ctx, leader)
	if err != nil {
		return 0, err
	}
	got := answer.Topics[0].Partitions[0]
	return got.Offset, kerr.ErrorForCode(got.ErrorCode)
}

// fetch returns the records from an offset on, and the offset to go on with. It waits only for evicted records.
func fetch(ctx context.Context, leader *kgo.Broker, t kmsg.MetadataResponseTopic, partition int32, at int64) (
	got kgo.FetchPartition, next int64, _ error) {
	q := fetchRequest(t, partition, at)
	how := kgo.ProcessFetchPartitionOpts{Topic: *t.Topic, Partition: partition, Offset: at, IsolationLevel: kgo.ReadCommitted()}
	for ; ; q.MinBytes, q.MaxWaitMillis = 1, 3000 {
		answer, err := q.RequestWith(ctx, leader)
		if err != nil {
			return got, 0, err
		}
		if len(answer.Topics) == 0 {
			return got, 0, fmt.Errorf("the answer has no partition: %v", kerr.ErrorForCode(answer.ErrorCode))
		}
		got, next = kgo.ProcessFetchPartition(how, &answer.Topics[0].Partitions[0], decompressor{}, nil)
		if got.Err != nil || next > at || at >= got.LastStableOffset || q.MinBytes > 0 {
			return got, next, got.Err
		}
	}
}

func fetchRequest(t kmsg.MetadataResponseTopic, partition int32, at int64) *kmsg.FetchRequest {
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = partition, at, 1<<20
	q := kmsg.NewPtrFetchRequest()
	q.IsolationLevel = 1
	q.Topics = []kmsg.FetchRequestTopic{{Topic: *t.Topic, TopicID: t.TopicID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	return q
}

// firstBatches returns the log start of partition 0, and the batches that one fetch gets from there.
func (s *site) firstBatches(ctx context.Context, topic string) (start int64, _ []record.Header, _ error) {
	t, leader, err := s.leaderOf(ctx, topic, 0)
	if err != nil {
		return 0, nil, err
	}
	start, err = listOffset(ctx, leader, topic, 0, earliest)
	if err != nil {
		return 0, nil, err
	}
	answer, err := fetchRequest(t, 0, start).RequestWith(ctx, leader)
	if err != nil || len(answer.Topics) == 0 {
		return 0, nil, errors.Join(errors.New("the fetch has no result"), err)
	}
	batches, err := headersOf(answer.Topics[0].Partitions[0].RecordBatches)
	return start, batches, err
}

// headersOf returns the headers of a sequence of whole batches.
func headersOf(batches []byte) (headers []record.Header, _ error) {
	for len(batches) > 0 {
		h, err := record.ParseHeader(batches)
		if err != nil {
			return nil, err
		}
		headers, batches = append(headers, h), batches[min(h.Size(), len(batches)):]
	}
	return headers, nil
}
