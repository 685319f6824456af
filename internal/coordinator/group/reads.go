package group

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// groupType is what ListGroups calls the groups of this machine.
const groupType = "classic"

// describeNamesMissing is the first version of DescribeGroups that is told that a
// group does not exist (KIP-1043).
const describeNamesMissing = 6

// Describe handles one group of DescribeGroups of the version given.
func (m *Machine) Describe(version int16, name string) Read[wire.DescribeGroupsResponseGroup] {
	answer := wire.DescribeGroupsResponseGroup{Group: name, State: dead, AuthorizedOperations: -2147483648}
	g := m.groups[name]
	switch {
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
// by name. Filters do not mind upper and lower case.
func (m *Machine) List(r *wire.ListGroupsRequest) Read[[]wire.ListGroupsResponseGroup] {
	groups := []wire.ListGroupsResponseGroup{}
	var wanted [len(phaseNames)]bool // the filter may be long, and there may be many groups
	for p := range wanted {
		wanted[p] = len(r.StatesFilter) == 0 || contains(r.StatesFilter, phase(p).String())
	}
	if len(r.TypesFilter) == 0 || contains(r.TypesFilter, groupType) {
		for _, name := range m.names() {
			g := m.groups[name]
			if !wanted[g.phase] {
				continue
			}
			groups = append(groups, wire.ListGroupsResponseGroup{
				Group: name, ProtocolType: g.protocolType, GroupState: g.phase.String(), GroupType: groupType,
			})
		}
	}
	return Read[[]wire.ListGroupsResponseGroup]{After: m.seq, Value: groups}
}

func contains(filter []string, name string) bool {
	return slices.ContainsFunc(filter, func(s string) bool { return strings.EqualFold(s, name) })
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
