package lag

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/fanout"
	"holdfast/internal/security/access"
)

var errGone = errors.New("the partition no longer exists")

// route holds the leader and the topic id that are needed to fetch from a partition.
type route struct {
	leader int32
	topic  [16]byte
}

// logOffsets holds the log start, end and last stable offsets of partitions. Every existing partition has an entry
// in `ends`, which may be an error.
type logOffsets struct {
	mu                    sync.Mutex // mu guards the offsets while the leaders are queried concurrently.
	starts, ends, stables kadm.ListedOffsets
	routes                map[TopicPartition]route
	// topics maps each topic to its metadata error, which is nil if its partitions are known.
	topics map[string]error
	err    error // err is the error of the whole metadata request.
}

// endOffsetError returns why the end offset of a partition is unknown, or nil if it is known. It returns errGone
// only if the metadata shows that the partition does not exist, never because a leader did not respond.
func (m *logOffsets) endOffsetError(p TopicPartition) error {
	err, known := m.topics[p.Topic]
	end, exists := m.ends.Lookup(p.Topic, p.Partition)
	switch {
	case !known:
		return explainTimeout(cmp.Or(m.err, errNoAnswer))
	case errors.Is(err, kerr.UnknownTopicOrPartition), err == nil && !exists:
		return errGone
	}
	return explainTimeout(cmp.Or(err, end.Err))
}

// fetchLogOffsets fetches the log start, end and last stable offsets of all partitions of the topics. Each leader
// is queried separately, so that an unresponsive leader does not delay the others.
func (s Source) fetchLogOffsets(ctx context.Context, topics []string) *logOffsets {
	m := &logOffsets{starts: kadm.ListedOffsets{}, ends: kadm.ListedOffsets{}, stables: kadm.ListedOffsets{},
		routes: map[TopicPartition]route{}, topics: map[string]error{}}
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	q := kmsg.NewPtrMetadataRequest()
	for _, topic := range topics {
		if ops.WouldBeDenied(ctx, access.Describe, access.Topic, topic) {
			m.topics[topic] = kerr.TopicAuthorizationFailed
			continue
		}
		q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	if len(q.Topics) == 0 {
		return m
	}
	// Use fresh metadata, so that a new partition is not reported as deleted.
	answer, err := s.Conn.Client.RequestCachedMetadata(ctx, q, time.Nanosecond)
	if m.err = err; err != nil {
		return m
	}
	var all fanout.Group
	for leader, led := range m.applyMetadata(answer) {
		ask := func() {
			const earliest, latest, committedOnly = -2, -1, 1
			s.listOffsets(ctx, m, m.starts, offsetsRequest(led, earliest, 0))
			s.listOffsets(ctx, m, m.ends, offsetsRequest(led, latest, 0))
			s.listOffsets(ctx, m, m.stables, offsetsRequest(led, latest, committedOnly))
		}
		all.Go(func() { s.unlessTimedOut(ctx, leader, ask) })
	}
	all.Wait()
	return m
}

// applyMetadata records which partitions exist, and returns their numbers by leader and topic.
func (m *logOffsets) applyMetadata(answer *kmsg.MetadataResponse) map[int32]map[string][]int32 {
	led := map[int32]map[string][]int32{}
	for _, t := range answer.Topics {
		topic := display.Deref(t.Topic)
		m.topics[topic] = kerr.ErrorForCode(t.ErrorCode)
		for _, p := range t.Partitions {
			end := kadm.ListedOffset{Topic: topic, Partition: p.Partition, Err: kerr.LeaderNotAvailable}
			if p.Leader >= 0 {
				if led[p.Leader] == nil {
					led[p.Leader] = map[string][]int32{}
				}
				led[p.Leader][topic] = append(led[p.Leader][topic], p.Partition)
				m.routes[TopicPartition{topic, p.Partition}] = route{p.Leader, t.TopicID}
				end.Err = errNoAnswer
			}
			display.Put(m.ends, topic, p.Partition, end)
		}
	}
	return led
}

func offsetsRequest(partitions map[string][]int32, timestamp int64, isolation int8) *kmsg.ListOffsetsRequest {
	q := kmsg.NewPtrListOffsetsRequest()
	q.IsolationLevel = isolation
	for topic, numbers := range partitions {
		t := kmsg.ListOffsetsRequestTopic{Topic: topic}
		for _, number := range numbers {
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Partition, p.Timestamp = number, timestamp
			t.Partitions = append(t.Partitions, p)
		}
		q.Topics = append(q.Topics, t)
	}
	return q
}

// listOffsets sends a ListOffsets request and stores the results in `into`. The client retries at the new leader if
// the leadership has moved.
func (s Source) listOffsets(ctx context.Context, m *logOffsets, into kadm.ListedOffsets, q *kmsg.ListOffsetsRequest) {
	shards := s.Conn.Client.RequestSharded(ctx, q)
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, shard := range shards {
		answer, ok := shard.Resp.(*kmsg.ListOffsetsResponse)
		if !ok || shard.Err != nil {
			continue
		}
		for _, t := range answer.Topics {
			for _, p := range t.Partitions {
				display.Put(into, t.Topic, p.Partition,
					kadm.ListedOffset{Topic: t.Topic, Partition: p.Partition, Offset: p.Offset, Err: kerr.ErrorForCode(p.ErrorCode)})
			}
		}
	}
}

// OffsetRanges returns the log start offset and the end offset of each partition of a topic. If either offset is
// Unknown, the entry's Error says why.
func (s Source) OffsetRanges(ctx context.Context, topic string, partitions int) []PartitionLag {
	m, list := s.fetchLogOffsets(ctx, []string{topic}), make([]PartitionLag, partitions)
	for i := range list {
		p := m.withoutCommit(TopicPartition{topic, int32(i)})
		if p.Start == Unknown || p.End == Unknown {
			p.Error = cmp.Or(m.endOffsetError(p.TopicPartition), errNoAnswer).Error()
		}
		list[i] = p
	}
	return list
}
