package consumer

import (
	"maps"
	"slices"
	"strings"

	"holdfast/internal/coordinator/assignor"
	"holdfast/internal/protocol/kafka"
)

// Run computes the target assignment, from metadata that is not older than the job.
func (j *Job) Run(metadata Metadata) *Result {
	slices.SortFunc(j.members, func(a, b candidate) int { return strings.Compare(a.id, b.id) })
	v := view{metadata: metadata, places: map[kafka.TopicID]int32{}, matches: map[string][]string{}, matched: map[string]struct{}{}}
	v.racks = slices.ContainsFunc(j.members, func(c candidate) bool { return c.rack != "" })
	subscriptions := make([][]string, len(j.members))
	all := map[string]int32{}
	for i := range j.members {
		subscriptions[i] = v.subscription(&j.members[i].profile)
		for _, name := range subscriptions[i] {
			all[name] = -1
		}
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		all[name] = v.add(name)
	}
	for i := range j.members {
		m := v.member(&j.members[i])
		for _, name := range subscriptions[i] {
			if place := all[name]; place >= 0 {
				m.Topics = append(m.Topics, place)
			}
		}
		v.group.Members = append(v.group.Members, m)
	}
	result := &Result{job: j, matched: v.matched}
	for _, partitions := range assignor.Assign(j.assignor, v.group) {
		target := make([]partition, len(partitions))
		for i, p := range partitions {
			target[i] = partition{TopicID: v.ids[p.Topic], Partition: kafka.PartitionIndex(p.Index)}
		}
		result.targets = append(result.targets, sorted(target))
	}
	return result
}

// view is a group in the words of package assignor, while it is being made.
type view struct {
	metadata Metadata
	racks    bool // some member has a rack
	group    assignor.Group
	ids      []kafka.TopicID         // of group.Topics
	places   map[kafka.TopicID]int32 // in group.Topics
	matches  map[string][]string     // by pattern
	matched  map[string]struct{}
}

// subscription lists a member's topics by name. Those that a heartbeat names were checked against its rights when it came.
// A pattern, and the subscription in a JoinGroup, must not tell a member about topics that it may not describe.
func (v *view) subscription(p *profile) []string {
	hidden := func(name string) bool { return !v.metadata.MayDescribe(p.Caller, name) }
	if p.isClassic() && p.Principal != "" { // one that joined before the group was converted has none
		return slices.DeleteFunc(slices.Clone(p.topics), hidden)
	}
	if p.pattern == "" {
		return p.topics
	}
	names := slices.DeleteFunc(slices.Clone(v.match(p.pattern)), hidden)
	for _, name := range names {
		v.matched[name] = struct{}{}
	}
	return sortedNames(append(names, p.topics...))
}

func (v *view) match(pattern string) []string {
	names, done := v.matches[pattern]
	if done {
		return names
	}
	// Every pattern was compiled before it was stored, also by a replay.
	if re, err := compilePattern(pattern); err == nil {
		for name := range v.metadata.Names() {
			if re.MatchString(name) {
				names = append(names, name)
			}
		}
	}
	v.matches[pattern] = names
	return names
}

// add returns the place of a new topic, or -1 if it does not exist.
func (v *view) add(name string) int32 {
	id, partitions := v.metadata.Topic(name)
	if partitions == 0 {
		return -1
	}
	topic := assignor.Topic{Partitions: partitions}
	if v.racks {
		topic.Racks = v.metadata.Racks(name)
	}
	v.places[id] = int32(len(v.ids))
	v.ids = append(v.ids, id)
	v.group.Topics = append(v.group.Topics, topic)
	return v.places[id]
}

func (v *view) member(c *candidate) assignor.Member {
	m := assignor.Member{ID: c.id, Instance: c.instance, Rack: c.rack}
	for _, held := range c.assigned {
		if place, exists := v.places[held.TopicID]; exists {
			m.Holds = append(m.Holds, assignor.Partition{Topic: place, Index: int32(held.Partition)})
		}
	}
	for _, p := range c.target {
		place, exists := v.places[p.TopicID]
		if _, held := find(c.assigned, p); exists && !held {
			m.Promised = append(m.Promised, assignor.Partition{Topic: place, Index: int32(p.Partition)})
		}
	}
	return m
}
