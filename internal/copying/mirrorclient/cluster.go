package mirrorclient

import (
	"context"
	"net"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/policy"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
)

// Describe returns the source's metadata for the given topics, or for all topics if the list is empty. It
// implements mirrorsvc.Source.
func (s *Source) Describe(ctx context.Context, topics []string) (mirrorsource.Cluster, error) {
	return describe(ctx, s.client, topics)
}

func describe(ctx context.Context, of kmsg.Requestor, topics []string) (mirrorsource.Cluster, error) {
	const what = "ask the source for its topics"
	q := kmsg.NewPtrMetadataRequest()
	for _, name := range topics {
		q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	answer, err := q.RequestWith(ctx, of)
	if err != nil {
		return mirrorsource.Cluster{}, failure(what, err)
	}
	// A broker that is still starting lists no brokers and no topics, which must not look like deleted topics.
	if len(answer.Brokers) == 0 {
		return mirrorsource.Cluster{}, mirrorsource.Errorf(mirrorsource.Unreachable, "%s: it has no broker yet", what)
	}
	c := mirrorsource.Cluster{Brokers: len(answer.Brokers), Topics: map[string]mirrorsource.Topic{}}
	if answer.ClusterID != nil {
		c.ID = *answer.ClusterID
	}
	addresses := map[int32]string{}
	for _, b := range answer.Brokers {
		addresses[b.NodeID] = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
	}
	for _, t := range answer.Topics {
		if t.Topic == nil || t.ErrorCode == kerr.UnknownTopicOrPartition.Code {
			continue
		}
		topic := mirrorsource.Topic{ID: t.TopicID, Internal: t.IsInternal, Error: refusal("describe topic "+*t.Topic, t.ErrorCode),
			Partitions: make([]mirrorsource.Partition, len(t.Partitions))}
		for _, p := range t.Partitions {
			if 0 <= p.Partition && int(p.Partition) < len(t.Partitions) {
				topic.Partitions[p.Partition] = mirrorsource.Partition{Leader: addresses[p.Leader], Epoch: kafka.LeaderEpoch(p.LeaderEpoch)}
			}
		}
		c.Topics[*t.Topic] = topic
	}
	return c, nil
}

// settingsAtOnce limits the resources in one DescribeConfigs request, to keep the response within a few megabytes.
const settingsAtOnce = 500

// Settings returns the effective configs of the topics, without sensitive values. It implements mirrorsvc.Source.
func (s *Source) Settings(ctx context.Context, topics []string) (map[string]map[string]string, error) {
	all := map[string]map[string]string{}
	for some := range slices.Chunk(topics, settingsAtOnce) {
		q := kmsg.NewPtrDescribeConfigsRequest()
		for _, name := range some {
			q.Resources = append(q.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic,
				ResourceName: name})
		}
		answer, err := q.RequestWith(ctx, s.client)
		if err != nil {
			return nil, failure("ask the source for the settings of topics", err)
		}
		for _, r := range answer.Resources {
			if r.ErrorCode != 0 {
				continue
			}
			all[r.ResourceName] = map[string]string{}
			for _, c := range r.Configs {
				if c.Value != nil && !c.IsSensitive {
					all[r.ResourceName][c.Name] = *c.Value
				}
			}
			policy.ApplyRemoved(all[r.ResourceName])
		}
	}
	return all, nil
}

// These are the special timestamps of ListOffsets, and the read_committed isolation level.
const (
	latest, earliest = -1, -2
	readCommitted    = 1
)

// Offsets returns the offset that `mark` selects for each partition. If one broker does not respond, only its
// partitions get NoOffset. Offsets implements mirrorsvc.Source.
func (s *Source) Offsets(ctx context.Context, mark mirrorsource.OffsetKind, topics map[string]int) (mirrorsource.Offsets, error) {
	all := mirrorsource.Offsets{}
	if len(topics) == 0 {
		return all, nil
	}
	q := kmsg.NewPtrListOffsetsRequest()
	timestamp := int64(latest)
	switch mark {
	case mirrorsource.Start:
		timestamp = earliest
	case mirrorsource.Stable:
		q.IsolationLevel = readCommitted
	}
	for name, partitions := range topics {
		all[name] = slices.Repeat([]kafka.Offset{kafka.NoOffset}, partitions)
		t := kmsg.ListOffsetsRequestTopic{Topic: name}
		for index := range int32(partitions) {
			t.Partitions = append(t.Partitions, offsetAt(index, timestamp))
		}
		q.Topics = append(q.Topics, t)
	}
	var failed error
	told := false
	for _, shard := range s.client.RequestSharded(ctx, q) {
		if shard.Err != nil {
			failed = failure("ask the source for offsets", shard.Err)
			continue
		}
		told = true
		for _, t := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == 0 && 0 <= p.Partition && int(p.Partition) < len(all[t.Topic]) {
					all[t.Topic][p.Partition] = kafka.Offset(p.Offset)
				}
			}
		}
	}
	if !told && failed != nil && mirrorsource.ErrorOf(failed).Cause != mirrorsource.NoLeader {
		return nil, failed
	}
	return all, nil
}

func offsetAt(partition int32, timestamp int64) kmsg.ListOffsetsRequestTopicPartition {
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition, p.Timestamp = partition, timestamp
	return p
}

// Sizes returns the size of each topic in bytes, counting the largest replica of each partition. It implements
// mirrorsvc.Source.
func (s *Source) Sizes(ctx context.Context, topics map[string]int) (map[string]int64, error) {
	const what = "ask the source for the sizes of topics"
	largest := map[kafka.TopicPartition]int64{}
	for _, shard := range s.client.RequestSharded(ctx, kmsg.NewPtrDescribeLogDirsRequest()) {
		if shard.Err != nil {
			return nil, failure(what, shard.Err)
		}
		answer := shard.Resp.(*kmsg.DescribeLogDirsResponse)
		// Old Kafka versions signal an authorization failure with an empty list and no error code.
		if answer.ErrorCode == 0 && len(answer.Dirs) == 0 {
			answer.ErrorCode = kerr.ClusterAuthorizationFailed.Code
		}
		if err := refusal(what, answer.ErrorCode); err != nil {
			return nil, err
		}
		for _, dir := range answer.Dirs {
			for _, t := range dir.Topics {
				for _, p := range t.Partitions {
					at := kafka.TopicPartition{Topic: t.Topic, Partition: kafka.PartitionIndex(p.Partition)}
					largest[at] = max(largest[at], p.Size)
				}
			}
		}
	}
	sizes := map[string]int64{}
	for at, size := range largest {
		if _, asked := topics[at.Topic]; asked {
			sizes[at.Topic] += size
		}
	}
	return sizes, nil
}
