package produce

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/scan"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// ErrUnknownOutcome means that a record was neither acknowledged nor refused, so it may or may not be stored.
var ErrUnknownOutcome = errors.New("the record may or may not be stored")

// produceTimeout is the produce request's timeout, for which the leader waits for its followers.
const produceTimeout = 10 * time.Second

// ProduceOne sends a record once, without retries, and sets its partition and offset. If the partition is negative,
// the partitioner p chooses it by the key. The client must use acks=all, which is its default. Any error
// other than ErrUnknownOutcome means that nothing was stored, which a retrying producer could not guarantee.
func ProduceOne(ctx context.Context, cl *kgo.Client, r *kgo.Record, p Partitioner) error {
	topic, err := scan.OpenTopic(ctx, cl, r.Topic)
	if err != nil {
		return err
	}
	return ProduceTo(ctx, cl, topic, r, p)
}

// ProduceTo is like ProduceOne, for a topic whose metadata the caller has fetched.
func ProduceTo(ctx context.Context, cl *kgo.Client, topic *scan.Topic, r *kgo.Record, p Partitioner) error {
	if r.Partition < 0 && len(topic.Partitions) > 0 {
		r.Partition = p.Partition(r.Key, len(topic.Partitions))
	}
	batch, err := batchOf(r)
	if err != nil {
		return err
	}
	r.Offset, err = ProduceBatch(ctx, cl, topic, r.Partition, batch)
	return err
}

// ProduceBatch is like ProduceOne, for an already encoded batch. It returns the batch's base offset.
func ProduceBatch(ctx context.Context, cl *kgo.Client, topic *scan.Topic, partition int32, batch []byte) (int64, error) {
	leader, err := topic.Leader(partition)
	if err != nil {
		return -1, fmt.Errorf("partition %d: %w", partition, err)
	}
	p := kmsg.NewProduceRequestTopicPartition()
	p.Partition, p.Records = partition, batch
	q := kmsg.NewPtrProduceRequest()
	q.TimeoutMillis = int32(produceTimeout.Milliseconds())
	q.Topics = []kmsg.ProduceRequestTopic{{Topic: topic.Topic, TopicID: topic.ID, Partitions: []kmsg.ProduceRequestTopicPartition{p}}}
	answer, err := q.RequestWith(ctx, cl.Broker(leader))
	if err != nil {
		return -1, fmt.Errorf("%w: broker %d has not answered: %w", ErrUnknownOutcome, leader, err)
	}
	return offsetOf(answer)
}

func batchOf(r *kgo.Record) ([]byte, error) {
	var headers []record.KeyValue
	for _, h := range r.Headers {
		headers = append(headers, record.KeyValue{Key: h.Key, Value: h.Value})
	}
	b := record.NewBuilder(record.Options{})
	b.Append(kafka.Timestamp(r.Timestamp.UnixMilli()), r.Key, r.Value, headers...)
	return b.Build(nil)
}

// offsetOf returns the base offset or the error from the produce response for a single batch.
func offsetOf(answer *kmsg.ProduceResponse) (int64, error) {
	if len(answer.Topics) != 1 || len(answer.Topics[0].Partitions) != 1 {
		return -1, fmt.Errorf("%w: the answer lacks the partition", ErrUnknownOutcome)
	}
	got := &answer.Topics[0].Partitions[0]
	code := kerr.ErrorForCode(got.ErrorCode)
	if code == nil {
		return got.BaseOffset, nil
	}
	err := &ops.BrokerError{Err: code, Message: display.Deref(got.ErrorMessage)}
	// NOT_ENOUGH_REPLICAS is retriable, but is returned before the append.
	if OutcomeOf(code) == Refused || errors.Is(code, kerr.NotEnoughReplicas) {
		return -1, err
	}
	return -1, fmt.Errorf("%w: %w", ErrUnknownOutcome, err)
}
