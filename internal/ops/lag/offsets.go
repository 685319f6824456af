package lag

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/leaders"
	"holdfast/internal/security/access"
)

var errGone = errors.New("the partition no longer exists")

// logOffsets holds the log start, end and last stable offsets of partitions. Every existing partition has an entry
// in `ends`, which may be an error.
type logOffsets struct {
	starts, ends, stables kadm.ListedOffsets
	routes                map[TopicPartition]leaders.Partition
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
	return cmp.Or(err, end.Err)
}

// fetchLogOffsets fetches the log start, end and last stable offsets of all partitions of the topics.
func (s Source) fetchLogOffsets(ctx context.Context, topics []string) *logOffsets {
	m := &logOffsets{routes: map[TopicPartition]leaders.Partition{}, topics: map[string]error{}}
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
	for _, t := range answer.Topics {
		topic := display.Deref(t.Topic)
		m.topics[topic] = kerr.ErrorForCode(t.ErrorCode)
		for _, p := range t.Partitions {
			at := TopicPartition{topic, p.Partition}
			m.routes[at] = leaders.Partition{Topic: topic, TopicID: t.TopicID, Number: p.Partition, Leader: p.Leader}
		}
	}
	found := s.reader().ListOffsets(ctx, slices.Collect(maps.Values(m.routes)), leaders.Start, leaders.End, leaders.Stable)
	m.starts, m.ends, m.stables = found[0], found[1], found[2]
	return m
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
