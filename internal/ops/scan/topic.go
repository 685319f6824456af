package scan

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/leaders"
)

// Leaders sends requests to the partition leaders of one topic.
type Leaders interface {
	// List is leaders.Reader.ListOffsets for one timestamp.
	List(ctx context.Context, partitions []int32, time int64) map[int32]kadm.ListedOffset
	// Fetch is leaders.Reader.Fetch, for fetches that At has made.
	Fetch(ctx context.Context, committed bool, wait time.Duration, list ...*leaders.Fetch)
	// At returns a fetch of up to `bytes` from an offset of a partition.
	At(partition int32, from int64, bytes int32) *leaders.Fetch
}

// Topic implements Leaders with the leaders that a topic had when OpenTopic was called. Use it for only one round
// or one page.
type Topic struct {
	kadm.TopicDetail
	leaders.Reader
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
	return &Topic{TopicDetail: detail, Reader: leaders.Reader{Client: cl}}, nil
}

// MayRead reports whether the client has READ permission on the topic.
func (t *Topic) MayRead() bool { return slices.Contains(t.AuthorizedOperations, kadm.OpRead) }

// Leader returns the id of the broker that leads a partition, or -1 and the reason why none does.
func (t *Topic) Leader(partition int32) (int, error) {
	p, ok := t.Partitions[partition]
	switch {
	case !ok:
		return -1, kerr.UnknownTopicOrPartition
	case p.Leader < 0:
		return -1, leaders.ErrNoLeader
	}
	return int(p.Leader), nil
}

func (t *Topic) partition(number int32) leaders.Partition {
	leader, _ := t.Leader(number) // The reader reports a missing leader.
	return leaders.Partition{Topic: t.Topic, TopicID: t.ID, Number: number, Leader: int32(leader)}
}

// List implements Leaders.
func (t *Topic) List(ctx context.Context, partitions []int32, time int64) map[int32]kadm.ListedOffset {
	var list []leaders.Partition
	for _, number := range partitions {
		list = append(list, t.partition(number))
	}
	return t.ListOffsets(ctx, list, time)[0][t.Topic]
}

// At implements Leaders.
func (t *Topic) At(partition int32, from int64, bytes int32) *leaders.Fetch {
	return &leaders.Fetch{Partition: t.partition(partition), From: from, Bytes: bytes}
}
