package streamstopology

import (
	"cmp"
	"fmt"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// These are the limits of a topology.
const (
	MaxBytes  = 128 << 10 // of the stored form: half of the smallest batch limit of the offsets topic
	MaxTopics = 10_000    // distinct topic names
	MaxIDSize = 255       // bytes in a subtopology's id
	MaxTasks  = 100_000   // over all subtopologies; Resolve checks it
)

// Refusal is the error code and the message for a topology that no group can have.
type Refusal struct {
	Code kafka.ErrorCode
	Why  string
}

func (r *Refusal) Error() string { return r.Why }

func invalid(format string, args ...any) *Refusal {
	return &Refusal{Code: kafka.ErrStreamsInvalidTopology, Why: fmt.Sprintf(format, args...)}
}

// Parse validates the topology of a join, and returns its canonical form. It neither changes nor keeps `sent`.
func Parse(sent *wire.StreamsGroupHeartbeatRequestTopology) (*Topology, *Refusal) {
	return parseEncoded(encode(sent))
}

func parseEncoded(b []byte) (*Topology, *Refusal) {
	if len(b) > MaxBytes {
		return nil, invalid("the topology has %d bytes, and at most %d are allowed: split the application, or use "+
			"group.protocol=classic", len(b), MaxBytes)
	}
	var request wire.StreamsGroupHeartbeatRequest
	if err := request.Decode(b, 0); err != nil {
		return nil, invalid("the topology is malformed: %v", err)
	}
	if request.Topology == nil {
		return nil, &Refusal{Code: kafka.ErrInvalidRequest, Why: "the topology is missing: a member must send it when it joins"}
	}
	t := &Topology{Epoch: request.Topology.Epoch, Subtopologies: request.Topology.Subtopologies}
	if refusal := cmp.Or(t.collectTopics(), t.normalize()); refusal != nil {
		return nil, refusal
	}
	// Whether a count reaches every repartition topic does not depend on the size of the source topics.
	if unknown := newResolver(t, func(string) (int32, bool) { return 1, true }).propagate(); len(unknown) > 0 {
		return nil, invalid("no source topic determines the partition count of the repartition topics %s, because they form a "+
			"cycle or nothing writes to them: give one of them a fixed count", summary(unknown))
	}
	t.encoded = string(encode(request.Topology))
	if len(t.encoded) < len(b) { // the lists still have the capacity for their duplicates
		return parseEncoded([]byte(t.encoded))
	}
	t.weight += 256 + 5*len(t.encoded)/2 + 96*len(t.topics)
	return t, nil
}

// collectTopics lists the topic names in t.topics, and validates them.
func (t *Topology) collectTopics() *Refusal {
	for _, s := range t.Subtopologies {
		if len(s.SourceTopicRegex) > 0 {
			return &Refusal{Code: kafka.ErrInvalidRequest, Why: "a streams group cannot select source topics by a regular " +
				"expression: name the topics, or use group.protocol=classic"}
		}
		used := slices.Concat(s.SourceTopics, s.RepartitionSinkTopics, names(s.RepartitionSourceTopics), names(s.StateChangelogTopics))
		t.topics = append(t.topics, used...)
	}
	t.topics, t.internal = slices.Clone(sortedSet(t.topics)), internalTopicsOf(t.Subtopologies)
	if len(t.topics) > MaxTopics {
		return invalid("the topology has %d topics, and at most %d are allowed: split the application", len(t.topics), MaxTopics)
	}
	for _, name := range t.topics {
		if err := controller.ValidateNewTopicName(name); err != nil {
			return invalid("the topology has an invalid topic name: %v", err)
		}
		if kafka.IsInternalTopic(name) {
			return invalid("a topology cannot use %s, which is an internal topic of the brokers", name)
		}
	}
	return nil
}

// normalize validates the subtopologies, and brings them into canonical form.
func (t *Topology) normalize() *Refusal {
	if t.Epoch < 0 {
		return invalid("the topology epoch is %d, and must not be negative", t.Epoch)
	}
	if id, found := sortByKey(t.Subtopologies, func(s Subtopology) string { return s.SubtopologyID }); found {
		return invalid("two subtopologies have the id %.100q", id)
	}
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		t.weight += weigh(*s)
		if err := normalizeSubtopology(s); err != nil {
			return invalid("subtopology %.100q: %v", s.SubtopologyID, err)
		}
	}
	return nil
}

func normalizeSubtopology(s *Subtopology) error {
	sources, repartitioned := s.SourceTopics, names(s.RepartitionSourceTopics)
	if len(s.SubtopologyID) > MaxIDSize || len(sources)+len(repartitioned) == 0 {
		return fmt.Errorf("it needs an id of at most %d bytes, and a source topic or a repartition source topic", MaxIDSize)
	}
	s.SourceTopics, s.RepartitionSinkTopics = sortedSet(sources), sortedSet(s.RepartitionSinkTopics)
	if err := cmp.Or(normalizeTopics(s.RepartitionSourceTopics, false), normalizeTopics(s.StateChangelogTopics, true)); err != nil {
		return err
	}
	sorted := names(s.RepartitionSourceTopics)
	for i := range s.CopartitionGroups {
		g := &s.CopartitionGroups[i]
		if len(g.SourceTopicRegex) > 0 || !reindex(&g.SourceTopics, sources, s.SourceTopics) ||
			!reindex(&g.RepartitionSourceTopics, repartitioned, sorted) {
			return fmt.Errorf("copartition group %d has an index that refers to no topic", i)
		}
	}
	slices.SortFunc(s.CopartitionGroups, compareGroups)
	s.CopartitionGroups = slices.CompactFunc(s.CopartitionGroups, func(a, b copartitionGroup) bool { return compareGroups(a, b) == 0 })
	return nil
}

type copartitionGroup = wire.StreamsGroupHeartbeatRequestTopologySubtopologyCopartitionGroup

func compareGroups(a, b copartitionGroup) int {
	return cmp.Or(slices.Compare(a.SourceTopics, b.SourceTopics), slices.Compare(a.RepartitionSourceTopics, b.RepartitionSourceTopics))
}

func normalizeTopics(topics []wire.TopicInfo, areChangelogs bool) error {
	if name, found := sortByKey(topics, func(t wire.TopicInfo) string { return t.Topic }); found {
		return fmt.Errorf("the internal topic %s is listed twice", name)
	}
	for _, t := range topics {
		key, found := sortByKey(t.Configs, func(c wire.TopicInfoConfig) string { return c.Key })
		switch {
		case found:
			return fmt.Errorf("the internal topic %s has the setting %.100q twice", t.Topic, key)
		case areChangelogs && t.NumPartitions != 0:
			return fmt.Errorf("the changelog %s asks for %d partitions, but gets one for each task: send 0", t.Topic, t.NumPartitions)
		case t.NumPartitions < 0:
			return fmt.Errorf("the repartition topic %s asks for %d partitions: send a positive count, or 0", t.Topic, t.NumPartitions)
		}
	}
	return nil
}

// sortByKey sorts `list`, and returns a key that occurs twice, if there is one.
func sortByKey[T any](list []T, key func(T) string) (duplicate string, found bool) {
	slices.SortFunc(list, func(a, b T) int { return cmp.Compare(key(a), key(b)) })
	for i := 1; i < len(list); i++ {
		if key(list[i-1]) == key(list[i]) {
			return key(list[i]), true
		}
	}
	return "", false
}

// reindex turns indexes into `sent` into a sorted set of indexes into `sorted`. It fails if one is out of range.
func reindex(indexes *[]int16, sent, sorted []string) bool {
	for i, index := range *indexes {
		if index < 0 || int(index) >= len(sent) {
			return false
		}
		at, _ := slices.BinarySearch(sorted, sent[index])
		(*indexes)[i] = int16(at)
	}
	slices.Sort(*indexes)
	*indexes = slices.Compact(*indexes)
	return true
}
