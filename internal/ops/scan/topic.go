package scan

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops/fanout"
)

// Fetch holds the parameters of one fetch request for a single partition.
type Fetch struct {
	Partition int32
	From      int64
	Bytes     int32 // Bytes limits the response size, but a larger first batch is still returned whole.
	// Committed fetches with read_committed: only up to the last stable offset, and with the list of aborted
	// transactions.
	Committed bool
}

// ListedOffset is one partition's result of a ListOffsets request: an offset or an error.
type ListedOffset struct {
	Offset int64
	Err    error
}

// These are the special timestamps that select the start or an end of a partition.
const (
	timeEnd   = -1
	timeStart = -2
	// timeStable selects the last stable offset. It is not part of the protocol, and is sent as timeEnd with
	// read_committed.
	timeStable = -100
)

// Leaders sends requests to the partition leaders of one topic. Requests are not retried, because a user is waiting
// and can retry.
type Leaders interface {
	// List returns, for each partition, the first offset whose timestamp is at or after `time` (Unix milliseconds).
	// The offset is -1 if there is none.
	List(ctx context.Context, partitions []int32, time int64) map[int32]ListedOffset
	// Fetch returns the fetch response for one partition. An error code in the response is returned as the error.
	Fetch(ctx context.Context, f Fetch) (*kmsg.FetchResponseTopicPartition, error)
}

// Topic implements Leaders with the leaders that a topic had when OpenTopic was called. Use it for only one round
// or one page.
type Topic struct {
	kadm.TopicDetail
	client *kgo.Client
	// failed holds the leaders that did not respond to a fetch. They are not tried again, because a hung leader
	// would cost seconds for each of its partitions.
	failed map[int]error
}

// OpenTopic fetches a topic's current metadata, including the operations that the user may perform on it.
func OpenTopic(ctx context.Context, cl *kgo.Client, name string) (*Topic, error) {
	// Requesting the authorized operations also bypasses the client's metadata cache, which may have an outdated
	// leader.
	topics, err := kadm.NewClient(cl).ListTopicsWithInternal(kadm.WithAuthorizedOps(ctx), name)
	if err != nil {
		return nil, fmt.Errorf("topic %s: %w", name, err)
	}
	detail, ok := topics[name]
	if !ok {
		detail.Err = kerr.UnknownTopicOrPartition
	}
	if detail.Err != nil {
		return nil, fmt.Errorf("topic %s: %w", name, detail.Err)
	}
	return &Topic{TopicDetail: detail, client: cl, failed: map[int]error{}}, nil
}

// MayRead reports whether the client has READ permission on the topic.
func (t *Topic) MayRead() bool { return slices.Contains(t.AuthorizedOperations, kadm.OpRead) }

var (
	errNoLeader = errors.New("it has no leader")
	errLeftOut  = errors.New("the leader has left it out of its answer")
)

// Leader returns the id of the broker that leads a partition.
func (t *Topic) Leader(partition int32) (int, error) {
	p, ok := t.Partitions[partition]
	switch {
	case !ok:
		return 0, kerr.UnknownTopicOrPartition
	case p.Leader < 0:
		return 0, errNoLeader
	}
	return int(p.Leader), nil
}

// List implements Leaders. It queries the leaders concurrently, so that an unresponsive leader does not delay the
// requests to the others.
func (t *Topic) List(ctx context.Context, partitions []int32, time int64) map[int32]ListedOffset {
	found := make(map[int32]ListedOffset, len(partitions))
	var isolation int8
	if time == timeStable {
		time, isolation = timeEnd, 1
	}
	led := map[int][]kmsg.ListOffsetsRequestTopicPartition{}
	for _, number := range partitions {
		leader, err := t.Leader(number)
		if err != nil {
			found[number] = ListedOffset{Err: err}
			continue
		}
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = number, time
		found[number], led[leader] = ListedOffset{Err: errLeftOut}, append(led[leader], p)
	}
	var wg fanout.Group
	var mu sync.Mutex
	for leader, asked := range led {
		wg.Go(func() {
			q := kmsg.NewPtrListOffsetsRequest()
			q.IsolationLevel = isolation
			q.TimeoutMillis = 0 // The client would add this timeout to its wait for a hung leader.
			q.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: t.Topic, Partitions: asked}}
			answer, err := q.RequestWith(ctx, t.client.Broker(leader))
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				for _, p := range asked {
					found[p.Partition] = ListedOffset{Err: leaderError(leader, err)}
				}
				return
			}
			for _, topic := range answer.Topics {
				for _, p := range topic.Partitions {
					found[p.Partition] = ListedOffset{Offset: p.Offset, Err: kerr.ErrorForCode(p.ErrorCode)}
				}
			}
		})
	}
	wg.Wait()
	return found
}

// Bounds returns the log start offset and the last stable offset of each partition.
func (t *Topic) Bounds(ctx context.Context, partitions []int32) (starts, stable map[int32]ListedOffset) {
	return t.List(ctx, partitions, timeStart), t.List(ctx, partitions, timeStable)
}

func leaderError(leader int, err error) error {
	return fmt.Errorf("its leader, broker %d, does not answer: %w", leader, err)
}

// A leader that has to download evicted records answers without any. Fetch then asks up to downloadTries times more,
// and lets the leader wait for downloadWaitMillis each time.
const downloadTries, downloadWaitMillis = 30, 500

// Fetch implements Leaders. A response without records means that the leader has none at that offset.
func (t *Topic) Fetch(ctx context.Context, f Fetch) (*kmsg.FetchResponseTopicPartition, error) {
	for try := range int32(1 + downloadTries) {
		got, err := t.fetchOnce(ctx, f, min(try, 1))
		if err != nil || len(got.RecordBatches) > 0 || f.From >= got.HighWatermark || f.Committed && f.From >= got.LastStableOffset {
			return got, err
		}
	}
	return nil, errNoBatches
}

func (t *Topic) fetchOnce(ctx context.Context, f Fetch, minBytes int32) (*kmsg.FetchResponseTopicPartition, error) {
	leader, err := t.Leader(f.Partition)
	if err != nil {
		return nil, err
	}
	if err := t.failed[leader]; err != nil {
		return nil, err
	}
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = f.Partition, f.From, f.Bytes
	q := kmsg.NewPtrFetchRequest()
	q.MaxBytes, q.MinBytes, q.MaxWaitMillis = f.Bytes, minBytes, minBytes*downloadWaitMillis
	if f.Committed {
		q.IsolationLevel = 1
	}
	q.Topics = []kmsg.FetchRequestTopic{{Topic: t.Topic, TopicID: t.ID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	answer, err := q.RequestWith(ctx, t.client.Broker(leader))
	if err != nil {
		t.failed[leader] = leaderError(leader, err)
		return nil, t.failed[leader]
	}
	if err := kerr.ErrorForCode(answer.ErrorCode); err != nil {
		return nil, err
	}
	if len(answer.Topics) != 1 || len(answer.Topics[0].Partitions) != 1 {
		return nil, errLeftOut
	}
	got := &answer.Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(got.ErrorCode); err != nil {
		return nil, err
	}
	return got, nil
}
