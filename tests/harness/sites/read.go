package sites

import (
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Partition identifies a topic partition.
type Partition struct {
	Topic     string
	Partition int32
}

// Logs holds the records of each partition in offset order.
type Logs map[Partition][]*kgo.Record

// Read returns all records of the topics that are currently committed (read_committed). It sends Fetch requests
// directly, because a consumer does not report that it has passed empty batches or transaction markers at the end
// of a partition.
func Read(tb testing.TB, cl *kgo.Client, topics ...string) (all Logs) {
	tb.Helper()
	Await(tb, "all is read", func() (err error) {
		ctx, cancel := context.WithTimeout(tb.Context(), waitTimeout)
		defer cancel()
		all, err = tryToRead(ctx, cl, topics)
		return err
	})
	return all
}

func tryToRead(ctx context.Context, cl *kgo.Client, topics []string) (Logs, error) {
	adm := kadm.NewClient(cl)
	details, err := adm.ListTopics(ctx, topics...)
	if err != nil || details.Error() != nil {
		return nil, fmt.Errorf("describe %v: %v, %v", topics, err, details.Error())
	}
	ends, err := adm.ListCommittedOffsets(ctx, topics...)
	if err != nil || ends.Error() != nil {
		return nil, fmt.Errorf("ask for the ends of %v: %v, %v", topics, err, ends.Error())
	}
	starts, err := adm.ListStartOffsets(ctx, topics...)
	if err != nil || starts.Error() != nil {
		return nil, fmt.Errorf("ask for the starts of %v: %v, %v", topics, err, starts.Error())
	}
	all := Logs{}
	for _, topic := range details {
		for _, p := range topic.Partitions {
			at := Partition{p.Topic, p.Partition}
			offsets := [2]int64{starts[p.Topic][p.Partition].Offset, ends[p.Topic][p.Partition].Offset}
			if all[at], err = readPartition(ctx, cl.Broker(int(p.Leader)), topic.ID, at, offsets); err != nil {
				return nil, fmt.Errorf("read %v: %w", at, err)
			}
		}
	}
	return all, nil
}

// readPartition fetches the committed records from offsets[0] up to offsets[1].
func readPartition(ctx context.Context, leader *kgo.Broker, id kadm.TopicID, at Partition, offsets [2]int64) ([]*kgo.Record, error) {
	var records []*kgo.Record
	for next := offsets[0]; next < offsets[1]; {
		q, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = at.Partition, next, 4<<20
		q.IsolationLevel, q.MaxWaitMillis = 1, 10
		q.Topics = []kmsg.FetchRequestTopic{{Topic: at.Topic, TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
		answer, err := q.RequestWith(ctx, leader)
		if err != nil {
			return nil, err
		}
		if len(answer.Topics) != 1 {
			return nil, fmt.Errorf("error code %d", answer.ErrorCode)
		}
		how := kgo.ProcessFetchPartitionOpts{Offset: next, IsolationLevel: kgo.ReadCommitted(), Topic: at.Topic, Partition: at.Partition}
		var got kgo.FetchPartition
		if got, next = kgo.ProcessFetchPartition(how, &answer.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil); got.Err != nil {
			return nil, got.Err
		}
		records = append(records, got.Records...)
	}
	return records, nil
}
