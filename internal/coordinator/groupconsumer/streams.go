package groupconsumer

import (
	"slices"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/streamstopology"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// StreamsSettings holds the settings of one streams group. The times are in milliseconds.
type StreamsSettings struct {
	Session, Interval kafka.Timestamp
	InitialDelay      kafka.Timestamp // between the first member's join and the first assignment
	Standbys          int
	StoresRun         bool // the feature level allows the group's record to have its run
}

// streams is what a streams group (KIP-1071) has beside the state of a consumer group.
type streams struct {
	topology   *streamstopology.Topology
	indexes    map[string]int32 // of the subtopologies, by id
	readers    map[string]int32 // the index of the subtopology that reads each topic
	isShutDown bool             // a member has asked all members to stop
	// storedRun is what the group's record has of run. It stays zero below the feature level for it.
	run, storedRun run

	// The remaining fields are kept only in memory.
	isNew      bool                        // the first member has joined since the group was loaded
	resolution *streamstopology.Resolution // of the current target; nil until a job has run
	standbys   int                         // the setting with which the last job began
	createAt   kafka.Timestamp             // when the next attempt to create internal topics may begin
	endpoints  endpointMap
	// shutdownEnds is when every member has either heard of the shutdown or lost its session. A load leaves it 0.
	shutdownEnds   kafka.Timestamp
	removesMembers bool // an internal topic was deleted, and the group has not been empty since
	lacksMemory    bool // the last job's target did not fit into memory
}

func newStreams(topology *streamstopology.Topology) *streams {
	x := &streams{topology: topology, indexes: map[string]int32{}, readers: map[string]int32{}}
	for i := range topology.Subtopologies {
		x.indexes[topology.Subtopologies[i].SubtopologyID] = int32(i)
		for _, topic := range streamstopology.Inputs(topology.Subtopologies[i]) {
			x.readers[topic] = int32(i)
		}
	}
	return x
}

func (x *streams) weight() int64 {
	return int64(memberWeight + x.topology.Weight() + nameWeight*(len(x.indexes)+len(x.readers)))
}

// reads reports whether the topology has the topic as an input. x may be nil.
func (x *streams) reads(topic string) bool {
	if x == nil {
		return false
	}
	_, isRead := x.readers[topic]
	return isRead
}

// uses reports whether the topology reads or writes the topic. x may be nil.
func (x *streams) uses(topic string) bool {
	if x == nil {
		return false
	}
	_, isUsed := slices.BinarySearch(x.topology.Topics(), topic)
	return isUsed
}

// status returns the result of the last job's resolution. Before the first job, nothing is known to be missing. x may be nil.
func (x *streams) status() streamstopology.Status {
	if x == nil || x.resolution == nil {
		return streamstopology.Ready
	}
	return x.resolution.Status
}

// isDelayed reports whether a new group waits for its first assignment. x may be nil.
func (x *streams) isDelayed() bool { return x != nil && x.isNew && x.resolution == nil }

// waitsForMemory reports whether the group's target assignment does not fit into memory. x may be nil.
func (x *streams) waitsForMemory() bool { return x != nil && x.lacksMemory }

// IsStreams reports whether the group is a streams group.
func (g *Group) IsStreams() bool { return g.streams != nil }

// For returns the group that handles the request r. That is g, unless r joins an empty group and either of them has the
// streams protocol. The result is then a new group with the same epoch, and s has the record that changes the topology.
// The caller replaces g with the result only if Heartbeat succeeds, and otherwise discards s.
func (g *Group) For(s *Step, r *Request) (*Group, *Refusal) {
	isSameProtocol := g.IsStreams() == r.IsStreams()
	switch {
	case isSameProtocol && (!r.Joins() || !r.IsStreams()):
		return g, nil
	case !r.Joins():
		return nil, refuse(kafka.ErrUnknownMemberID, "the group has no members with this protocol: join again")
	case len(g.members) == 0:
		return g.renewedFor(s, r)
	case !isSameProtocol:
		return nil, OtherProtocol()
	case !g.streams.topology.Equal(r.streams.topology):
		return nil, refuse(kafka.ErrInvalidRequest, "the group's members have another topology, or other settings of its internal "+
			"topics: stop all instances of the application, and wait until their sessions have ended")
	}
	return g, nil
}

// OtherProtocol returns the refusal of a join that would mix members of the streams protocol with others.
func OtherProtocol() *Refusal {
	return refuse(kafka.ErrGroupIDNotFound, "the group has members with another group.protocol, and streams members cannot share a "+
		"group with others: stop all members, and wait until their sessions have ended")
}

func (g *Group) renewedFor(s *Step, r *Request) (*Group, *Refusal) {
	next := New(string(g.name), g.epoch)
	next.None = g.None
	if r.IsStreams() {
		next.streams = newStreams(r.streams.topology)
		next.streams.isNew, next.plan.notBefore, next.weight = true, s.Now+s.Streams.InitialDelay, next.streams.weight()
		if no := g.passRun(s, next.streams); no != nil {
			return nil, no
		}
	}
	if s.exceedsMemory(next.weight - g.weight) {
		return nil, memoryLimit()
	}
	s.FreeMemory -= next.weight - g.weight
	s.Write(next.topologyRecord())
	return next, nil
}

// StreamsReply is the result of a StreamsGroupHeartbeat request that the group has accepted.
type StreamsReply struct {
	Response wire.StreamsGroupHeartbeatResponse
	// Topics lists the topics of the topology, unless the member has left. The caller sends Response only to a client
	// that may describe them all.
	Topics []string
	// Create lists missing internal topics. The caller tries to create them with the member's permissions, for at most
	// CreationMillis. If it fails, it passes the reason to NotCreated.
	Create []wire.TopicInfo
}

// CreationMillis is the time between two attempts to create the internal topics of a group.
const CreationMillis = 5000

// NotCreated tells the member why its internal topics are still missing.
func (r *StreamsReply) NotCreated(why string) {
	for i := range r.Response.Status {
		if s := &r.Response.Status[i]; s.StatusCode == int8(streamstopology.MissingInternalTopics) {
			s.StatusDetail = why
		}
	}
}

// StreamsHeartbeat is Heartbeat for a StreamsGroupHeartbeat request. g must be the result of For.
func (g *Group) StreamsHeartbeat(s *Step, r *Request) (reply *StreamsReply, after effect.Seq, no *Refusal) {
	x := g.streams
	g.watchTopics(s)
	if x.isFenced() {
		return nil, 0, fencedHeartbeat(r)
	}
	if r.streams.q.ShutdownApplication && !x.isShutDown && !s.Writable {
		return nil, 0, Unwritable()
	}
	if m := g.members[r.id]; m != nil {
		r.report = x.reportOf(r.streams.q, m.process)
	}
	m, no := g.accept(s, r)
	if no != nil {
		return nil, 0, no
	}
	g.updateShutdown(s, r.streams.q.ShutdownApplication)
	g.saveRun(s)
	reply = &StreamsReply{Response: wire.NewStreamsGroupHeartbeatResponse()}
	reply.Response.MemberID, reply.Response.MemberEpoch, reply.Response.Status = r.id, r.q.MemberEpoch, g.statuses()
	if r.q.MemberEpoch < 0 {
		return reply, s.Seq, nil
	}
	g.noteOffsets(s, m, r.streams.q.TaskOffsets)
	if x.standbys != s.Streams.Standbys {
		g.plan.schedule(s.Now)
	}
	if x.status() == streamstopology.MissingInternalTopics && s.Now >= x.createAt && !g.plan.outdated {
		reply.Create, x.createAt = x.resolution.Create, s.Now+CreationMillis
	}
	reply.Topics = x.topology.Topics()
	g.fillStreamsResponse(s, m, r, &reply.Response)
	return reply, m.seq, nil
}

// updateShutdown begins the shutdown that a member asks for, and ends it a session timeout later. Kafka waits for an empty group,
// which never comes if a supervisor keeps restarting the instances.
func (g *Group) updateShutdown(s *Step, isAsked bool) {
	x, was := g.streams, g.streams.isShutDown
	switch {
	case isAsked && len(g.members) > 0, was && x.shutdownEnds == 0:
		x.isShutDown, x.shutdownEnds = true, s.Now+s.Streams.Session
	case s.Now >= x.shutdownEnds && s.Writable:
		x.isShutDown = false
	}
	if x.isShutDown != was {
		g.changedAt = s.Now
		s.Write(g.record())
	}
}

// These are Kafka's defaults for two values that only tell a client how to report the state of its tasks.
const (
	taskOffsetInterval    = 60_000
	acceptableRecoveryLag = 10_000
)

func (g *Group) fillStreamsResponse(s *Step, m *member, r *Request, to *wire.StreamsGroupHeartbeatResponse) {
	to.MemberEpoch, to.HeartbeatIntervalMillis, to.TaskOffsetIntervalMillis = m.epoch, int32(g.interval(s, m)), taskOffsetInterval
	to.AcceptableRecoveryLag, to.AcceptableRecoveryLagLegacy = acceptableRecoveryLag, acceptableRecoveryLag
	// A client reports its tasks when they have changed, and after an error, in which it may have missed an assignment.
	if !m.confirmed || r.report.present || r.q.MemberEpoch != m.epoch {
		tasks := g.streams.wireTasks(partitionsOf(m.assigned))
		to.ActiveTasks, to.StandbyTasks, to.WarmupTasks = tasks.ActiveTasks, tasks.StandbyTasks, tasks.WarmupTasks
	}
	to.EndpointInformationEpoch = r.streams.q.EndpointInformationEpoch
	if !s.Current { // Old metadata may lack partitions.
		return
	}
	if endpoints := g.currentEndpoints(s); endpoints.epoch != to.EndpointInformationEpoch {
		to.EndpointInformationEpoch, to.PartitionsByUserEndpoint = endpoints.epoch, endpoints.list
	}
}

// These are the status codes of a heartbeat that do not come from the topology.
const (
	statusShutdown = 4
	statusDelayed  = 5
)

// statuses is never nil, because a client keeps its old statuses if it gets none.
func (g *Group) statuses() []wire.StreamsGroupHeartbeatResponseStatus {
	x, list := g.streams, []wire.StreamsGroupHeartbeatResponseStatus{}
	add := func(code int8, detail string) {
		list = append(list, wire.StreamsGroupHeartbeatResponseStatus{StatusCode: code, StatusDetail: detail})
	}
	if x.isDelayed() {
		add(statusDelayed, "the group waits for more members before its first assignment")
	}
	if x.lacksMemory {
		add(statusDelayed, "the assignment does not fit into the coordinator's memory for groups: it tries again every second. "+
			"Delete unused groups, or use topics with fewer partitions")
	}
	if x.status() != streamstopology.Ready {
		add(int8(x.status()), x.resolution.Detail)
	}
	if x.isShutDown {
		add(statusShutdown, "a member has asked the whole application to shut down: see the logs of its instances")
	}
	return list
}
