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

// Fetch is one question for batches.
type Fetch struct {
	Partition int32
	From      int64
	Bytes     int32 // a first batch that is larger comes whole
	Committed bool  // only up to the last stable offset, and with the aborted transactions
}

// Listed is an offset, or why a leader has not told it.
type Listed struct {
	Offset int64
	Err    error
}

// The times that stand for the ends of a partition.
const (
	timeEnd   = -1
	timeStart = -2
	// timeStable is the last stable offset. The protocol has no such time: it is timeEnd for a reader of committed records.
	timeStable = -100
)

// Leaders answer for the partitions of one topic. They are asked once: a person waits, and can ask again.
type Leaders interface {
	// List finds in each of the partitions the first offset at or after a time in milliseconds; -1: there is none.
	List(ctx context.Context, partitions []int32, time int64) map[int32]Listed
	// Fetch returns an answer without an error code, or that code as the error.
	Fetch(ctx context.Context, f Fetch) (*kmsg.FetchResponseTopicPartition, error)
}

// Topic is the Leaders of a cluster, as they were when it was opened. It serves one round, or one page.
type Topic struct {
	kadm.TopicDetail
	client *kgo.Client
	// failed are the leaders that have not answered a fetch. One that is frozen would cost seconds for each of its partitions.
	failed map[int]error
}

// OpenTopic looks a topic up.
func OpenTopic(ctx context.Context, cl *kgo.Client, name string) (*Topic, error) {
	// Asking for the operations also gets past the client's cache, which may name a leader that has gone.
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

// MayRead reports whether the brokers would let this client fetch from it.
func (t *Topic) MayRead() bool { return slices.Contains(t.AuthorizedOperations, kadm.OpRead) }

var (
	errNoLeader = errors.New("it has no leader")
	errLeftOut  = errors.New("the leader has left it out of its answer")
)

// Leader is the broker that leads a partition.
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

// List implements Leaders. It asks them side by side, so that one who is silent costs the others nothing.
func (t *Topic) List(ctx context.Context, partitions []int32, time int64) map[int32]Listed {
	found := make(map[int32]Listed, len(partitions))
	var isolation int8
	if time == timeStable {
		time, isolation = timeEnd, 1
	}
	led := map[int][]kmsg.ListOffsetsRequestTopicPartition{}
	for _, number := range partitions {
		leader, err := t.Leader(number)
		if err != nil {
			found[number] = Listed{Err: err}
			continue
		}
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = number, time
		found[number], led[leader] = Listed{Err: errLeftOut}, append(led[leader], p)
	}
	var wg fanout.Group
	var mu sync.Mutex
	for leader, asked := range led {
		wg.Go(func() {
			q := kmsg.NewPtrListOffsetsRequest()
			q.IsolationLevel = isolation
			q.TimeoutMillis = 0 // the client would wait that much longer for a leader that is frozen
			q.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: t.Topic, Partitions: asked}}
			answer, err := q.RequestWith(ctx, t.client.Broker(leader))
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				for _, p := range asked {
					found[p.Partition] = Listed{Err: silent(leader, err)}
				}
				return
			}
			for _, topic := range answer.Topics {
				for _, p := range topic.Partitions {
					found[p.Partition] = Listed{Offset: p.Offset, Err: kerr.ErrorForCode(p.ErrorCode)}
				}
			}
		})
	}
	wg.Wait()
	return found
}

// Bounds are the first and the last stable offsets of partitions.
func (t *Topic) Bounds(ctx context.Context, partitions []int32) (starts, stable map[int32]Listed) {
	return t.List(ctx, partitions, timeStart), t.List(ctx, partitions, timeStable)
}

func silent(leader int, err error) error {
	return fmt.Errorf("its leader, broker %d, does not answer: %w", leader, err)
}

// Fetch implements Leaders.
func (t *Topic) Fetch(ctx context.Context, f Fetch) (*kmsg.FetchResponseTopicPartition, error) {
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
	q.MaxBytes = f.Bytes
	if f.Committed {
		q.IsolationLevel = 1
	}
	q.Topics = []kmsg.FetchRequestTopic{{Topic: t.Topic, TopicID: t.ID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	answer, err := q.RequestWith(ctx, t.client.Broker(leader))
	if err != nil {
		t.failed[leader] = silent(leader, err)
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
