package compat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops/leaders"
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
	var asked []leaders.Partition
	for _, p := range partitions {
		asked = append(asked, leaders.Partition{Topic: p.topic, Number: p.index})
	}
	return found, s.retry(ctx, func(ctx context.Context) error {
		listed := leaders.ListOffsetsVia(ctx, cancelableRequestor{s.client}, asked, func(string) int64 { return millis }, s.timeout)
		for _, at := range partitions {
			o := listed[at.topic][at.index]
			switch refusal, isRefused := errors.AsType[*kerr.Error](o.Err); {
			case isRefused:
				return fmt.Errorf("ask for the offset of %s: %w", at, errorForCode(refusal.Code, nil))
			case o.Err != nil:
				return o.Err
			case o.Offset >= 0:
				found[at] = o.Offset
			}
		}
		return nil
	})
}
