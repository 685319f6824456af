package group

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/coordinator/sharegroup"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// describeNamesMissing is the first version of DescribeGroups that is told that a
// group does not exist (KIP-1043).
const describeNamesMissing = 6

// Describe handles one group of DescribeGroups of the version given.
func (m *Machine) Describe(version int16, name string) Read[wire.DescribeGroupsResponseGroup] {
	answer := wire.DescribeGroupsResponseGroup{Group: name, State: dead, AuthorizedOperations: -2147483648}
	g := m.groups[name]
	switch {
	case g != nil && g.consumer != nil:
		g.consumer.DescribeClassic(m.consumers.step(name, 0), &answer)
	case g != nil:
		g.describe(&answer)
	case version >= describeNamesMissing:
		text := fmt.Sprintf("Group %s not found.", name)
		answer.ErrorCode, answer.ErrorMessage = int16(kafka.ErrGroupIDNotFound), &text
	}
	return Read[wire.DescribeGroupsResponseGroup]{After: m.seq, Value: answer}
}

func (g *group) describe(to *wire.DescribeGroupsResponseGroup) {
	to.State, to.ProtocolType = g.phase.String(), g.protocolType
	settled := g.phase == stable && g.protocol != nil
	if settled {
		to.Protocol = *g.protocol
	}
	for m := g.first; m != nil; m = m.next {
		answer := wire.DescribeGroupsResponseGroupMember{
			MemberID: m.id, InstanceID: m.instance, ClientID: m.caller.ClientID, ClientHost: m.caller.Host,
			ProtocolMetadata: []byte{}, MemberAssignment: m.assignment,
		}
		if settled {
			answer.ProtocolMetadata = g.metadata(m)
		}
		to.Members = append(to.Members, answer)
	}
}

// List handles ListGroups: the groups of this partition that pass both filters,
// by name, and share groups last. Filters do not mind upper and lower case.
func (m *Machine) List(r *wire.ListGroupsRequest) Read[[]wire.ListGroupsResponseGroup] {
	groups := []wire.ListGroupsResponseGroup{}
	types, states := filter(r.TypesFilter), filter(r.StatesFilter)
	for _, name := range m.names() {
		g := m.groups[name]
		if kind, state, _ := g.shown(); types(kind) && states(state) {
			entry := wire.ListGroupsResponseGroup{Group: name, ProtocolType: g.protocolType, GroupState: state, GroupType: kind}
			if g.isStreams() {
				entry.ProtocolType = typeStreams
			}
			groups = append(groups, entry)
		}
	}
	if r.Unstarted {
		for _, g := range m.purgedGroups() {
			groups = append(groups, wire.ListGroupsResponseGroup{Group: g.name, GroupState: "Dead"})
		}
	}
	for _, g := range m.shares.table.Summaries() {
		if types(sharegroup.Kind) && states(g.State) {
			groups = append(groups,
				wire.ListGroupsResponseGroup{Group: g.Group, ProtocolType: sharegroup.Kind, GroupState: g.State,
					GroupType: sharegroup.Kind})
		}
	}
	return Read[[]wire.ListGroupsResponseGroup]{After: m.seq, Value: groups}
}

// filter tells whether a word passes a list. It remembers its answers: the list may be long, and there may be many groups.
func filter(list []string) func(word string) bool {
	passes := map[string]bool{}
	return func(word string) bool {
		if _, known := passes[word]; !known {
			passes[word] = len(list) == 0 || slices.ContainsFunc(list, func(s string) bool { return strings.EqualFold(s, word) })
		}
		return passes[word]
	}
}

// Topics lists the topics that have offsets, by name and id, so that the shell
// can compare them with the metadata after loading.
func (m *Machine) Topics() []TopicRef {
	all := map[TopicRef]struct{}{}
	for _, g := range m.groups {
		for topic, offsets := range g.offsets {
			for _, c := range offsets.partitions {
				all[TopicRef{Name: topic, ID: c.topicID}] = struct{}{}
			}
			for _, pending := range offsets.pending {
				for _, p := range pending {
					all[TopicRef{Name: topic, ID: p.topicID}] = struct{}{}
				}
			}
		}
	}
	return slices.SortedFunc(maps.Keys(all), func(a, b TopicRef) int {
		if c := strings.Compare(a.Name, b.Name); c != 0 {
			return c
		}
		return slices.Compare(a.ID[:], b.ID[:])
	})
}

// Owed lists the calls that wait for a reply of this machine, in ascending order;
// the shell answers them when it drops the machine.
func (m *Machine) Owed() []CallID {
	var calls []CallID
	for _, g := range m.groups {
		for each := g.first; each != nil; each = each.next {
			for _, p := range []parked{each.join, each.sync} {
				if p.set {
					calls = append(calls, p.call)
				}
			}
		}
	}
	slices.Sort(calls)
	return calls
}
