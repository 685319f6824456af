package copier

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/rig"
)

// Version is a version of the transaction protocol.
type Version int

// The transaction protocol versions. Version 2 bumps the producer epoch with every transaction (KIP-890).
const (
	Version1 Version = 1
	Version2 Version = 2
)

// Transactor is a transactional producer. It commits offsets for the consumer group whose name equals its
// transactional id.
type Transactor struct {
	*kgo.Client
	id      string
	version Version
	topics  kadm.TopicDetails // topics has the topic of the last offset commit.
}

// NewTransactor creates a transactional producer. It returns once earlier producers with this transactional id are
// fenced and their transactions have ended.
func NewTransactor(ctx context.Context, addr, id string, version Version, more ...kgo.Opt) (*Transactor, error) {
	more = append(more, kgo.TransactionalID(id), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	if version == Version1 {
		more = append(more, kgo.MaxVersions(kversion.V3_8_0()))
	}
	client, err := kgo.NewClient(rig.Options(addr, more...)...)
	if err != nil {
		return nil, err
	}
	if _, _, err := client.ProducerID(ctx); err != nil {
		client.Close()
		return nil, fmt.Errorf("initialise %s: %w", id, err)
	}
	return &Transactor{Client: client, id: id, version: version}, nil
}

// CommitOffset adds an offset commit for the partition to the open transaction.
func (t *Transactor) CommitOffset(ctx context.Context, tp kafka.TopicPartition, offset int64) error {
	producer, epoch, err := t.ProducerID(ctx)
	if err != nil {
		return err
	}
	if t.version == Version1 {
		add := kmsg.NewPtrAddOffsetsToTxnRequest()
		add.TransactionalID, add.Group, add.ProducerID, add.ProducerEpoch = t.id, t.id, producer, epoch
		err = retry(ctx, func() (int16, error) {
			got, err := add.RequestWith(ctx, t)
			if err != nil {
				return 0, err
			}
			return got.ErrorCode, nil
		})
		if err != nil {
			return err
		}
	}
	position := kmsg.NewTxnOffsetCommitRequestTopicPartition()
	position.Partition, position.Offset = int32(tp.Partition), offset
	commit := kmsg.NewPtrTxnOffsetCommitRequest()
	commit.TransactionalID, commit.Group, commit.ProducerID, commit.ProducerEpoch = t.id, t.id, producer, epoch
	commit.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: tp.Topic, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{position}}}
	return retry(ctx, func() (int16, error) {
		// Version 6 needs the topic's id. Without it, the broker answers with the retriable UNKNOWN_TOPIC_ID.
		if t.version == Version2 && t.topics[tp.Topic].ID == (kadm.TopicID{}) {
			if t.topics, err = kadm.NewClient(t.Client).ListTopics(ctx, tp.Topic); err != nil {
				return 0, err
			}
		}
		commit.Topics[0].TopicID = t.topics[tp.Topic].ID
		got, err := commit.RequestWith(ctx, t)
		if err != nil {
			return 0, err
		}
		return got.Topics[0].Partitions[0].ErrorCode, nil
	})
}

// CommittedOffset returns the group's committed offset for a partition, or 0 if there is none. It waits until no
// transaction has a pending commit for that partition.
func (t *Transactor) CommittedOffset(ctx context.Context, tp kafka.TopicPartition) (offset int64, err error) {
	fetch := kmsg.NewPtrOffsetFetchRequest()
	fetch.Group, fetch.RequireStable = t.id, true
	fetch.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: tp.Topic, Partitions: []int32{int32(tp.Partition)}}}
	err = retry(ctx, func() (int16, error) {
		got, err := fetch.RequestWith(ctx, t)
		switch {
		case err != nil:
			return 0, err
		case got.ErrorCode != 0:
			return got.ErrorCode, nil
		case len(got.Topics) != 1 || len(got.Topics[0].Partitions) != 1:
			return 0, fmt.Errorf("the offset of %s was asked for, and the answer is %+v", tp, got.Topics)
		}
		offset = max(0, got.Topics[0].Partitions[0].Offset)
		return got.Topics[0].Partitions[0].ErrorCode, nil
	})
	return offset, err
}

// retryPause is the backoff between retries. It matches the Java client's backoff after CONCURRENT_TRANSACTIONS.
const retryPause = 20 * time.Millisecond

// retry repeats a request while the response has a retriable error code or CONCURRENT_TRANSACTIONS.
func retry(ctx context.Context, request func() (code int16, err error)) error {
	for {
		code, err := request()
		if err != nil {
			return err
		}
		err = kerr.ErrorForCode(code)
		if !kerr.IsRetriable(err) && !errors.Is(err, kerr.ConcurrentTransactions) {
			return err
		}
		if wait(ctx, retryPause); ctx.Err() != nil {
			return errors.Join(err, ctx.Err())
		}
	}
}

func wait(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
