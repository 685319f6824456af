package streamstopology

import (
	"fmt"
	"slices"

	"holdfast/internal/protocol/wire"
)

// Subtopology is a part of a topology that runs as one task for each partition of its inputs. In a repartition source
// topic, NumPartitions is 0 unless the application fixes the count. Copartition groups hold indexes into
// SourceTopics and RepartitionSourceTopics.
type Subtopology = wire.StreamsGroupHeartbeatRequestTopologySubtopology

// Inputs returns the source topics and the repartition source topics of a subtopology.
func Inputs(s Subtopology) []string {
	return slices.Concat(s.SourceTopics, names(s.RepartitionSourceTopics))
}

// Topology is a valid topology in canonical form: every list is sorted, and has no duplicates. Only Parse and Decode
// create one, and nobody may change it.
type Topology struct {
	Epoch         int32
	Subtopologies []Subtopology // sorted by id, as strings

	encoded  string
	topics   []string
	internal []string
	weight   int
}

// Equal reports whether both topologies have the same epoch and content. Either may be nil.
func (t *Topology) Equal(other *Topology) bool {
	return t == other || t != nil && other != nil && t.encoded == other.encoded
}

// Topics returns the sorted names of all topics that the topology reads or writes. The caller must not change them.
func (t *Topology) Topics() []string { return t.topics }

// InternalTopics returns the sorted names of the repartition topics and changelogs. The caller must not change them.
func (t *Topology) InternalTopics() []string { return t.internal }

func internalTopicsOf(subtopologies []Subtopology) (list []string) {
	for _, s := range subtopologies {
		list = append(list, names(slices.Concat(s.RepartitionSourceTopics, s.StateChangelogTopics))...)
	}
	return sortedSet(list)
}

// Role is what a topic is to a topology.
type Role string

// These are the roles of a topic.
const (
	Source      Role = "source topic"
	Repartition Role = "repartition topic"
	Changelog   Role = "changelog"
)

// RoleOf returns "" if the topology does not have the topic. An input that also serves as a changelog is a Changelog.
func (t *Topology) RoleOf(topic string) Role {
	if _, isUsed := slices.BinarySearch(t.topics, topic); !isUsed {
		return ""
	}
	role := Repartition
	for _, s := range t.Subtopologies {
		if slices.Contains(names(s.StateChangelogTopics), topic) {
			return Changelog
		}
		if slices.Contains(s.SourceTopics, topic) {
			role = Source
		}
	}
	return role
}

// Weight returns an estimate of the topology's memory in bytes, including that of one Resolution.
func (t *Topology) Weight() int { return t.weight }

// Append appends the stored form of the topology, which has at most MaxBytes.
func (t *Topology) Append(dst []byte) []byte { return append(dst, t.encoded...) }

// encode returns the body of a StreamsGroupHeartbeat request of version 0 in which only the topology is set.
func encode(t *wire.StreamsGroupHeartbeatRequestTopology) []byte {
	return (&wire.StreamsGroupHeartbeatRequest{Topology: t}).Append(nil, 0)
}

// Decode returns the topology that Append has stored in `b`. It keeps no reference to `b`.
func Decode(b []byte) (*Topology, error) {
	t, refusal := parseEncoded(b)
	if refusal != nil {
		return nil, fmt.Errorf("stored topology: %w", refusal)
	}
	return t, nil
}

// Describe returns the topology for a StreamsGroupDescribe response, which shares memory with it. If `r` is ready,
// the internal topics have their actual partition counts, and otherwise those that the application sent.
func (t *Topology) Describe(r *Resolution) *wire.StreamsGroupDescribeResponseGroupTopology {
	counted := func(topics []wire.TopicInfo) []wire.TopicInfo {
		topics = slices.Clone(topics)
		for i := 0; i < len(topics) && r != nil && r.Status == Ready; i++ {
			topics[i].NumPartitions = r.counts[topics[i].Topic]
		}
		return topics
	}
	list := make([]wire.StreamsGroupDescribeResponseGroupTopologySubtopology, len(t.Subtopologies))
	for i, s := range t.Subtopologies {
		list[i] = wire.StreamsGroupDescribeResponseGroupTopologySubtopology{
			SubtopologyID: s.SubtopologyID, SourceTopics: s.SourceTopics, RepartitionSinkTopics: s.RepartitionSinkTopics,
			StateChangelogTopics: counted(s.StateChangelogTopics), RepartitionSourceTopics: counted(s.RepartitionSourceTopics),
		}
	}
	return &wire.StreamsGroupDescribeResponseGroupTopology{Epoch: t.Epoch, Subtopologies: list}
}

// weigh estimates what a subtopology takes in a Topology and in a Resolution, apart from the bytes of its strings.
func weigh(s Subtopology) int {
	weight := 256 + 32*len(s.SourceTopics) + 48*len(s.RepartitionSinkTopics) + 96*len(s.CopartitionGroups)
	for _, topic := range slices.Concat(s.RepartitionSourceTopics, s.StateChangelogTopics) {
		weight += 256 + 48*len(topic.Configs)
	}
	return weight
}

func names(topics []wire.TopicInfo) (list []string) {
	for _, topic := range topics {
		list = append(list, topic.Topic)
	}
	return list
}

func sortedSet(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }
