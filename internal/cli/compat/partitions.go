package compat

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// These are the special timestamps with which ListOffsets requests the end and the start of a partition.
const (
	timeLatest   = -1
	timeEarliest = -2
)

type topicPartition struct {
	topic string
	index int32
}

func (p topicPartition) String() string { return fmt.Sprintf("%s-%d", p.topic, p.index) }

func (p topicPartition) compare(other topicPartition) int {
	return cmp.Or(strings.Compare(p.topic, other.topic), cmp.Compare(p.index, other.index))
}

// partitionsWhere returns the cluster's partitions for which `passes` returns true, sorted.
func (s *session) partitionsWhere(ctx context.Context, passes func(kmsg.MetadataResponseTopic, kmsg.MetadataResponseTopicPartition) bool,
) (found []topicPartition, _ error) {
	m, err := s.awaitMetadata(ctx, nil)
	if err != nil {
		return nil, err
	}
	for _, t := range m.Topics {
		for _, p := range t.Partitions {
			if passes(t, p) {
				found = append(found, topicPartition{nameOf(t), p.Partition})
			}
		}
	}
	slices.SortFunc(found, topicPartition.compare)
	return found, nil
}

// offsetsAt returns each partition's offset for the timestamp `millis`, using ListOffsets. Partitions with no
// record at or after that time are left out.
func (s *session) offsetsAt(ctx context.Context, partitions []topicPartition, millis int64) (map[topicPartition]int64, error) {
	found := map[topicPartition]int64{}
	if len(partitions) == 0 {
		return found, nil
	}
	q := kmsg.NewPtrListOffsetsRequest()
	for _, p := range partitions { // One entry per partition is enough, because the client regroups them by leader and topic.
		asked := kmsg.NewListOffsetsRequestTopicPartition()
		asked.Partition, asked.Timestamp = p.index, millis
		q.Topics = append(q.Topics, kmsg.ListOffsetsRequestTopic{Topic: p.topic,
			Partitions: []kmsg.ListOffsetsRequestTopicPartition{asked}})
	}
	return found, s.retry(ctx, func(ctx context.Context) error {
		answer, err := q.RequestWith(ctx, cancelableRequestor{s.client})
		if err != nil {
			return err
		}
		for _, t := range answer.Topics {
			for _, p := range t.Partitions {
				at := topicPartition{t.Topic, p.Partition}
				if err := errorForCode(p.ErrorCode, nil); err != nil {
					return fmt.Errorf("ask for the offset of %s: %w", at, err)
				}
				if p.Offset >= 0 {
					found[at] = p.Offset
				}
			}
		}
		return nil
	})
}
