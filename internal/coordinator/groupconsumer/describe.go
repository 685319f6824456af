package groupconsumer

import (
	"math"

	"holdfast/internal/coordinator/streamstopology"
	"holdfast/internal/protocol/wire"
)

// State is the state of a group as clients see it.
type State string

// These are the group states that ConsumerGroupDescribe reports.
const (
	Empty       State = "Empty"
	Assigning   State = "Assigning"   // a new target assignment has to be computed
	Reconciling State = "Reconciling" // some member does not own exactly its target assignment
	Stable      State = "Stable"
	NotReady    State = "NotReady" // a topic of a streams group is missing or does not fit
)

// State returns the current state of the group.
func (g *Group) State() State {
	switch {
	case len(g.members) == 0:
		return Empty
	case g.streams.status() != streamstopology.Ready:
		return NotReady
	case g.isTargetPending(), g.streams.waitsForMemory():
		return Assigning
	case g.offTarget > 0:
		return Reconciling
	}
	return Stable
}

// IsRebalancing reports whether partitions are about to move or are moving.
func (g *Group) IsRebalancing() bool {
	state := g.State()
	return state == Assigning || state == Reconciling
}

// These are the member types in a ConsumerGroupDescribe response (KIP-1099).
const (
	typeClassic  = 0
	typeConsumer = 1
)

// Describe returns this group's entry of a ConsumerGroupDescribe response. A member's assignment includes the
// partitions that the member is still revoking. Topics that do not exist are omitted.
func (g *Group) Describe(s *Step) wire.ConsumerGroupDescribeResponseGroup {
	d := wire.ConsumerGroupDescribeResponseGroup{
		Group: string(g.name), State: string(g.State()), Epoch: g.epoch, AssignmentEpoch: g.assignmentEpoch,
		AssignorName: g.chosenAssignor(s), AuthorizedOperations: math.MinInt32,
	}
	for _, m := range g.asConsumers(s) {
		one := wire.ConsumerGroupDescribeResponseGroupMember{
			MemberID: m.id, InstanceID: nullable(m.instance), RackID: nullable(m.rack), MemberEpoch: m.epoch, MemberType: typeConsumer,
			ClientID: m.ClientID, ClientHost: m.Host, SubscribedTopics: m.topics, SubscribedTopicRegex: nullable(m.pattern),
			Assignment: wireAssignment(partitionsOf(m.held()), s.Metadata), TargetAssignment: wireAssignment(m.target, s.Metadata),
			HoldingMillis: -1,
		}
		if m.isClassic() {
			one.MemberType = typeClassic
		}
		if m.leftForRestart {
			one.MemberEpoch = epochStaticLeave
		}
		if m.surplusSince != 0 {
			one.HoldingMillis = int64(s.Now - m.surplusSince)
		}
		d.Members = append(d.Members, one)
	}
	return d
}

func wireAssignment(list []partition, metadata Metadata) (a wire.Assignment) {
	for id, numbers := range byTopic(list) {
		if name := metadata.Name(id); name != "" {
			a.TopicPartitions = append(a.TopicPartitions, wire.AssignmentTopicPartition{TopicID: id, Topic: name, Partitions: numbers})
		}
	}
	return a
}

// classicStates maps each group state to the closest state of a classic group.
var classicStates = map[State]string{Empty: "Empty", Assigning: "PreparingRebalance", Reconciling: "CompletingRebalance", Stable: "Stable",
	NotReady: "PreparingRebalance"}

// DescribeClassic fills in this group's entry of a DescribeGroups response, for tools that do not support
// ConsumerGroupDescribe.
func (g *Group) DescribeClassic(s *Step, to *wire.DescribeGroupsResponseGroup) {
	to.State, to.ProtocolType = classicStates[g.State()], ProtocolType
	if len(g.members) > 0 {
		to.Protocol = g.chosenAssignor(s)
	}
	for _, m := range g.asConsumers(s) {
		to.Members = append(to.Members, wire.DescribeGroupsResponseGroupMember{
			MemberID: m.id, InstanceID: nullable(m.instance), ClientID: m.ClientID, ClientHost: m.Host,
			ProtocolMetadata: embeddedSubscription(m), MemberAssignment: embeddedAssignment(m, s.Metadata),
		})
	}
}
