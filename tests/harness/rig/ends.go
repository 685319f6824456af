package rig

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/trial/history"
)

// AllowOldEnds is for runs that replace a running leader. Until the old leader hears of its successor, it replies
// with its own end offset, as in Apache Kafka. Only such a reply is excused: the end offsets of current leaders, reads
// and acknowledgements are judged as before.
func (l *Load) AllowOldEnds() { l.oldEnds.Store(true) }

// StopAskingForEnds ends the check of end offsets, for runs in which the requests would cost more than the load.
func (l *Load) StopAskingForEnds() { l.noEnds.Store(true) }

func (l *Load) watchEnds(ctx context.Context, cl *kgo.Client) {
	for ctx.Err() == nil && !l.noEnds.Load() {
		l.checkEnds(ctx, cl)
		wait(ctx, 20*time.Millisecond)
	}
}

// checkEnds requests the end offsets once. Each must cover what was acknowledged or read before the request.
func (l *Load) checkEnds(ctx context.Context, cl *kgo.Client) {
	floors := map[kafka.TopicPartition]kafka.Offset{}
	l.ledger.Do(func(c *history.Checker) {
		for _, tp := range partitionsOf(l.topics) {
			floors[tp] = c.Acknowledged(tp)
		}
	})
	// After an error, `ends` still has the replies of the other brokers.
	ends, _ := kadm.NewClient(cl).ListEndOffsets(ctx, namesOf(l.topics)...)
	ends.Each(func(o kadm.ListedOffset) {
		tp, end := kafka.TopicPartition{Topic: o.Topic, Partition: kafka.PartitionIndex(o.Partition)}, kafka.Offset(o.Offset)
		if o.Err != nil || end >= floors[tp] || l.noEnds.Load() || l.oldEnds.Load() && !isOfCurrentLeader(ctx, cl, o) {
			return
		}
		l.ledger.Do(func(c *history.Checker) { c.EndOffset(tp, end, floors[tp]) })
	})
}

// isOfCurrentLeader reports whether most brokers reply to a request for metadata, and none knows a later leader epoch
// than that of the listed offset. It asks again while most are silent, and returns false if ctx ends first.
func isOfCurrentLeader(ctx context.Context, cl *kgo.Client, o kadm.ListedOffset) bool {
	for ; ctx.Err() == nil; wait(ctx, 100*time.Millisecond) {
		brokers, replies := cl.DiscoveredBrokers(), 0
		for _, b := range brokers {
			epoch, isKnown := leaderEpochAt(ctx, b, o.Topic, o.Partition)
			if isKnown && epoch > o.LeaderEpoch {
				return false
			}
			if isKnown {
				replies++
			}
		}
		if 2*replies > len(brokers) {
			return true
		}
	}
	return false
}

// leaderEpochAt returns a partition's leader epoch in the metadata of one broker.
func leaderEpochAt(ctx context.Context, b *kgo.Broker, topic string, partition int32) (epoch int32, isKnown bool) {
	ctx, cancel := context.WithTimeout(ctx, Limit(2*time.Second))
	defer cancel()
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	response, err := request.RequestWith(ctx, b)
	if err != nil {
		return 0, false
	}
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			if p.Partition == partition {
				return p.LeaderEpoch, true
			}
		}
	}
	return 0, false
}
