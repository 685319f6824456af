//go:build rig

package copies_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// readLikeBrod does a job by the rules of brod 4.6. It fetches one partition at a time with min_bytes 0. It takes an empty
// response below the last stable offset for a gap, and continues at the next offset. It commits the offset after the last record.
func readLikeBrod(ctx context.Context, j job) error {
	committed, err := j.committed(ctx)
	if err != nil {
		return err
	}
	var processed kadm.Offsets
	for _, topic := range j.topics() {
		seen := j.seen[topic]
		seen.position = max(committed[topic], 0)
		for done := false; !done; {
			f, err := fetch(ctx, j.at.client, topic, seen.position, true)
			switch {
			case errors.Is(err, kerr.OffsetOutOfRange):
				starts, err := j.at.admin.ListStartOffsets(ctx, topic)
				if err != nil {
					return err
				}
				start := starts[topic][0].Offset
				if seen.position >= start {
					return fmt.Errorf("offset %d of %s is out of range, but the log starts at %d", seen.position, topic, start)
				}
				seen.position = start
				continue
			case kerr.IsRetriable(err):
				time.Sleep(100 * time.Millisecond)
				continue
			case err != nil:
				return fmt.Errorf("fetch %s at offset %d: %w", topic, seen.position, err)
			case f.isEmpty && seen.position < f.stable:
				seen.position++
			default:
				seen.position = f.next
			}
			for _, r := range f.records {
				seen.add(r.Offset, contentOf(r))
				processed.AddOffset(topic, 0, r.Offset+1, -1)
			}
			done = seen.position >= f.stable
		}
	}
	return j.at.admin.CommitAllOffsets(ctx, j.group(), processed)
}

// fetched is the response to one fetch.
type fetched struct {
	records []*kgo.Record
	isEmpty bool  // The response has no batch.
	next    int64 // the offset after the last batch
	stable  int64 // the last stable offset
}

// fetch sends one fetch with brod's default limits to the cluster's only broker.
func fetch(ctx context.Context, cl *kgo.Client, topic string, offset int64, committedOnly bool) (fetched, error) {
	topics, err := kadm.NewClient(cl).ListTopics(ctx, topic)
	if err != nil {
		return fetched{}, err
	}
	request, partition := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	partition.FetchOffset, partition.PartitionMaxBytes = offset, 1<<20
	request.MinBytes, request.MaxWaitMillis = 0, 10_000
	request.Topics = []kmsg.FetchRequestTopic{{Topic: topic, TopicID: topics[topic].ID,
		Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	options := kgo.ProcessFetchPartitionOpts{Offset: offset, Topic: topic}
	if committedOnly {
		request.IsolationLevel, options.IsolationLevel = 1, kgo.ReadCommitted()
	}
	response, err := request.RequestWith(ctx, cl.SeedBrokers()[0])
	if err != nil {
		return fetched{}, err
	}
	if len(response.Topics) != 1 {
		return fetched{}, fmt.Errorf("got %d topics and error code %d, want one topic", len(response.Topics), response.ErrorCode)
	}
	raw := &response.Topics[0].Partitions[0]
	got, next := kgo.ProcessFetchPartition(options, raw, kgo.DefaultDecompressor(), nil)
	return fetched{records: got.Records, isEmpty: len(raw.RecordBatches) == 0, next: next, stable: raw.LastStableOffset}, got.Err
}
