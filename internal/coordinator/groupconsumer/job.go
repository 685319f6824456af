package groupconsumer

import (
	"maps"
	"slices"
	"strings"

	"holdfast/internal/coordinator/clientregex"
	"holdfast/internal/coordinator/groupassignor"
	"holdfast/internal/protocol/kafka"
)

// Run computes the target assignment. `metadata` must be at least as recent as the metadata at the time when the
// job was created.
func (j *Job) Run(metadata Metadata) *Result {
	slices.SortFunc(j.members, func(a, b memberSnapshot) int { return strings.Compare(a.id, b.id) })
	if j.topology != nil {
		return j.assignTasks(metadata)
	}
	v := newAssignorInput(metadata)
	v.racks = slices.ContainsFunc(j.members, func(c memberSnapshot) bool { return c.rack != "" })
	subscriptions := make([]*topicSet, len(j.members))
	for i := range j.members {
		subscriptions[i] = v.topicSetOf(&j.members[i].profile)
	}
	v.addTopics()
	for i := range j.members {
		v.addMember(&j.members[i], subscriptions[i])
	}
	result := &Result{job: j, matched: v.matched}
	for _, partitions := range groupassignor.Assign(j.assignor, v.group) {
		target := make([]partition, len(partitions))
		for i, p := range partitions {
			target[i] = partition{TopicID: v.ids[p.Topic], Partition: kafka.PartitionIndex(p.Index)}
		}
		result.targets = append(result.targets, sorted(target))
	}
	return result
}

// assignorInput builds the groupassignor.Group for one job from the members' subscriptions and the cluster
// metadata.
type assignorInput struct {
	metadata     Metadata
	racks        bool // true if any member has a rack
	group        groupassignor.Group
	ids          []kafka.TopicID         // the topic id of each entry of group.Topics
	topicIndexes map[kafka.TopicID]int32 // each topic's index in group.Topics
	topicSets    []*topicSet
	// The following fields cache the results of pattern matching. Members with the same result share one topicSet,
	// because each of 1,000 members may match 10,000 topics.
	matches      map[string][]string // the matching topic names for each pattern
	matched      map[string]struct{}
	bySubscriber map[patternSubscriber]*topicSet
	// variants holds the topic sets for each profile.patternKey. One pattern can have several sets, because members
	// have different ACLs.
	variants map[string][]*topicSet
}

func newAssignorInput(metadata Metadata) *assignorInput {
	return &assignorInput{
		metadata: metadata, topicIndexes: map[kafka.TopicID]int32{},
		matches: map[string][]string{}, matched: map[string]struct{}{}, bySubscriber: map[patternSubscriber]*topicSet{},
		variants: map[string][]*topicSet{},
	}
}

// topicSet is the resolved list of subscribed topics of one or more members.
type topicSet struct {
	names   []string // sorted
	indexes []int32  // indexes into group.Topics of the topics that exist
}

// patternSubscriber holds everything that determines the topics of a member with a regex subscription: the pattern
// key, and the host, principal and groups that ACLs are checked against.
type patternSubscriber struct {
	key, host, groups string
	principal         kafka.Principal
}

func (v *assignorInput) newTopicSet(names []string) *topicSet {
	w := &topicSet{names: names}
	v.topicSets = append(v.topicSets, w)
	return w
}

// topicSetOf returns the topics that a member with the profile p subscribes to. Topics named in a heartbeat were
// authorized when the heartbeat arrived. Topics that come from a pattern or a JoinGroup subscription are filtered
// here, so that a member never learns of a topic that it may not describe.
func (v *assignorInput) topicSetOf(p *profile) *topicSet {
	hidden := func(name string) bool { return !v.metadata.MayDescribe(p.Caller, name) }
	// A classic member that joined before the group was upgraded has no stored principal, so its topics are not
	// filtered.
	if p.isClassic() && p.Principal != "" {
		return v.newTopicSet(slices.DeleteFunc(slices.Clone(p.topics), hidden))
	}
	if p.pattern == "" {
		return v.newTopicSet(p.topics)
	}
	who := patternSubscriber{key: p.patternKey(), host: p.Host, principal: p.Principal, groups: p.UserGroups}
	if w := v.bySubscriber[who]; w != nil {
		return w
	}
	names := sortedNames(append(slices.DeleteFunc(slices.Clone(v.match(p.pattern)), hidden), p.topics...))
	i := slices.IndexFunc(v.variants[who.key], func(w *topicSet) bool { return slices.Equal(w.names, names) })
	if i < 0 {
		i = len(v.variants[who.key])
		v.variants[who.key] = append(v.variants[who.key], v.newTopicSet(names))
		for _, name := range names {
			v.matched[name] = struct{}{}
		}
	}
	v.bySubscriber[who] = v.variants[who.key][i]
	return v.bySubscriber[who]
}

func (v *assignorInput) match(expression string) []string {
	names, done := v.matches[expression]
	if done {
		return names
	}
	// Compile is not expected to fail, because every pattern was compiled once before it was written to the log.
	if re, err := clientregex.Compile(expression); err == nil {
		for name := range v.metadata.Names() {
			if re.MatchString(name) {
				names = append(names, name)
			}
		}
	}
	v.matches[expression] = names
	return names
}

// addTopics adds the topics of all topic sets to the assignor's input, sorted by name, and fills in each set's
// indexes.
func (v *assignorInput) addTopics() {
	all := map[string]int32{}
	for _, w := range v.topicSets {
		for _, name := range w.names {
			all[name] = -1
		}
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		all[name] = v.add(name)
	}
	for _, w := range v.topicSets {
		for _, name := range w.names {
			if index := all[name]; index >= 0 {
				w.indexes = append(w.indexes, index)
			}
		}
	}
}

// add appends the named topic to the assignor's input and returns the topic's index, or -1 if the topic does not
// exist.
func (v *assignorInput) add(name string) int32 {
	id, partitions := v.metadata.Topic(name)
	if partitions == 0 {
		return -1
	}
	topic := groupassignor.Topic{Partitions: partitions}
	if v.racks {
		topic.Racks = v.metadata.Racks(name)
	}
	v.topicIndexes[id] = int32(len(v.ids))
	v.ids = append(v.ids, id)
	v.group.Topics = append(v.group.Topics, topic)
	return v.topicIndexes[id]
}

func (v *assignorInput) addMember(c *memberSnapshot, w *topicSet) {
	m := groupassignor.Member{ID: c.id, Instance: c.instance, Rack: c.rack, Topics: w.indexes}
	for _, held := range c.assigned {
		if index, exists := v.topicIndexes[held.TopicID]; exists {
			m.Owned = append(m.Owned, groupassignor.Partition{Topic: index, Index: int32(held.Partition)})
		}
	}
	for _, p := range c.target {
		index, exists := v.topicIndexes[p.TopicID]
		if _, held := find(c.assigned, p); exists && !held {
			m.Promised = append(m.Promised, groupassignor.Partition{Topic: index, Index: int32(p.Partition)})
		}
	}
	v.group.Members = append(v.group.Members, m)
}
