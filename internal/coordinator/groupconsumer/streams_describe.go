package groupconsumer

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"maps"
	"math"
	"slices"

	"holdfast/internal/coordinator/groupassignor"
	"holdfast/internal/coordinator/streamstopology"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// subtopologyOf returns the subtopology of a task. It returns nil only for a task from a log that has lost records.
func (x *streams) subtopologyOf(t groupassignor.Task) *streamstopology.Subtopology {
	if t.Subtopology < 0 || int(t.Subtopology) >= len(x.topology.Subtopologies) {
		return nil
	}
	return &x.topology.Subtopologies[t.Subtopology]
}

// wireTasks returns the tasks of a sorted list by role. No list of the result is nil.
func (x *streams) wireTasks(list []partition) wire.StreamsAssignment {
	a := wire.StreamsAssignment{ActiveTasks: []wire.TaskIDs{}, StandbyTasks: []wire.TaskIDs{}, WarmupTasks: []wire.TaskIDs{}}
	for id, numbers := range byTopic(list) {
		p := partition{TopicID: id}
		switch sub := x.subtopologyOf(taskOf(p)); {
		case sub == nil:
		case isStandby(p):
			a.StandbyTasks = append(a.StandbyTasks, wire.TaskIDs{SubtopologyID: sub.SubtopologyID, Partitions: numbers})
		default:
			a.ActiveTasks = append(a.ActiveTasks, wire.TaskIDs{SubtopologyID: sub.SubtopologyID, Partitions: numbers})
		}
	}
	return a
}

// partitionsRead returns the real partitions that the tasks read.
func (x *streams) partitionsRead(tasks []groupassignor.Task, metadata Metadata) (list []partition) {
	for _, t := range tasks {
		sub := x.subtopologyOf(t)
		if sub == nil {
			continue
		}
		for _, topic := range streamstopology.Inputs(*sub) {
			if id, partitions := metadata.Topic(topic); int(t.Partition) < partitions {
				list = append(list, partition{TopicID: id, Partition: kafka.PartitionIndex(t.Partition)})
			}
		}
	}
	return sorted(list)
}

// asConsumers returns the members in order. Those of a streams group are copies with the topics and the partitions that their
// active tasks read.
func (g *Group) asConsumers(s *Step) []*member {
	members := g.ordered()
	if g.streams == nil {
		return members
	}
	topics := slices.Sorted(maps.Keys(g.streams.readers))
	read := func(tasks []partition) []partition { return g.streams.partitionsRead(byRole(tasks).Active, s.Metadata) }
	for i, m := range members {
		c := *m
		c.topics, c.target = topics, read(m.target)
		c.assigned, c.revoking = grantsOf(read(partitionsOf(m.assigned)), m.epoch), grantsOf(read(partitionsOf(m.revoking)), m.epoch)
		members[i] = &c
	}
	return members
}

// StreamsDescription is a group's entry of a StreamsGroupDescribe response, for a client that may describe all topics of
// the Topology. That is nil if Group has an error.
type StreamsDescription struct {
	Group    wire.StreamsGroupDescribeResponseGroup
	Topology *streamstopology.Topology
}

// DescribeStreams describes a streams group. A member's assignment leaves out what it is still revoking.
func (g *Group) DescribeStreams() StreamsDescription {
	x := g.streams
	d := wire.StreamsGroupDescribeResponseGroup{Group: string(g.name), State: string(g.State()), Epoch: g.epoch,
		AssignmentEpoch: g.assignmentEpoch, Topology: x.topology.Describe(x.resolution), AssignorName: new(groupassignor.NameSticky)}
	for _, m := range g.ordered() {
		one := wire.StreamsGroupDescribeResponseGroupMember{MemberID: m.id, MemberEpoch: m.epoch, InstanceID: nullable(m.instance),
			RackID: nullable(m.rack), ClientID: m.ClientID, ClientHost: m.Host, TopologyEpoch: x.topology.Epoch, ProcessID: m.process,
			Assignment: x.wireTasks(partitionsOf(m.assigned)), TargetAssignment: x.wireTasks(m.target)}
		if m.leftForRestart {
			one.MemberEpoch = epochStaticLeave
		}
		if m.endpoint != (wire.Endpoint{}) {
			one.UserEndpoint = &wire.StreamsGroupDescribeResponseGroupMemberUserEndpoint{Host: m.endpoint.Host, Port: m.endpoint.Port}
		}
		for _, o := range m.taskOffsets {
			id := x.subtopologyOf(o.Task).SubtopologyID
			one.TaskOffsets = append(one.TaskOffsets, wire.TaskOffset{SubtopologyID: id, Partition: o.Task.Partition, Offset: o.Offset})
		}
		d.Members = append(d.Members, one)
	}
	return StreamsDescription{Group: d, Topology: x.topology}
}

// endpointMap tells the members which endpoint answers interactive queries for which partitions.
type endpointMap struct {
	list []wire.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint
	// epoch is a hash of the list. A counter would repeat after a failover, and clients would then keep an old list.
	epoch   int32
	isFresh bool
	builtAt kafka.Timestamp
}

// currentEndpoints returns the endpoint map. Building it takes time for each member, so it may be as many milliseconds old
// as the group has members.
func (g *Group) currentEndpoints(s *Step) *endpointMap {
	x := g.streams
	if x.endpoints.isFresh || x.endpoints.list != nil && s.Now < x.endpoints.builtAt+kafka.Timestamp(len(g.members)) {
		return &x.endpoints
	}
	held := map[wire.Endpoint][]partition{}
	for _, m := range g.members {
		if m.endpoint != (wire.Endpoint{}) {
			held[m.endpoint] = append(held[m.endpoint], partitionsOf(m.assigned)...)
		}
	}
	list := []wire.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint{}
	inOrder := func(a, b wire.Endpoint) int { return cmp.Or(cmp.Compare(a.Host, b.Host), cmp.Compare(a.Port, b.Port)) }
	for _, endpoint := range slices.SortedFunc(maps.Keys(held), inOrder) {
		list = append(list, x.partitionsAt(endpoint, byRole(held[endpoint]), s.Metadata))
	}
	sum := fnv.New32a()
	_, _ = fmt.Fprint(sum, list) // writing to a hash never fails
	x.endpoints = endpointMap{list: list, epoch: int32(sum.Sum32()%math.MaxInt32) + 1, isFresh: true, builtAt: s.Now}
	return &x.endpoints
}

func (x *streams) partitionsAt(endpoint wire.Endpoint, tasks groupassignor.Tasks, metadata Metadata) (
	entry wire.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint,
) {
	entry.UserEndpoint = endpoint
	for id, numbers := range byTopic(x.partitionsRead(tasks.Active, metadata)) {
		entry.ActivePartitions = append(entry.ActivePartitions,
			wire.StreamsGroupHeartbeatResponsePartitionsByUserEndpointActivePartition{Topic: metadata.Name(id), Partitions: numbers})
	}
	for id, numbers := range byTopic(x.partitionsRead(tasks.Standby, metadata)) {
		entry.StandbyPartitions = append(entry.StandbyPartitions,
			wire.StreamsGroupHeartbeatResponsePartitionsByUserEndpointStandbyPartition{Topic: metadata.Name(id), Partitions: numbers})
	}
	return entry
}

// WhyNotReady returns the status that the members get in the state NotReady, and the topics that it may name.
func (g *Group) WhyNotReady() (detail string, topics []string) {
	if g.State() != NotReady {
		return "", nil
	}
	return g.streams.resolution.Detail, g.streams.topology.Topics()
}
