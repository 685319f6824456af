package groupconsumer

import (
	"math"

	"holdfast/internal/coordinator/groupassignor"
	"holdfast/internal/coordinator/streamstopology"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// streamsRequest is what a StreamsGroupHeartbeat request has beside the fields of a ConsumerGroupHeartbeat request.
type streamsRequest struct {
	q        *wire.StreamsGroupHeartbeatRequest
	topology *streamstopology.Topology // nil unless the member joins
}

// IsStreams reports whether the request is a StreamsGroupHeartbeat.
func (r *Request) IsStreams() bool { return r.streams != nil }

// Topics returns the topics of the topology with which a streams member joins, and nil for any other request.
func (r *Request) Topics() []string {
	if !r.IsStreams() || !r.Joins() {
		return nil
	}
	return r.streams.topology.Topics()
}

// NewStreamsRequest is NewRequest for a StreamsGroupHeartbeat request.
func NewStreamsRequest(q *wire.StreamsGroupHeartbeatRequest, caller Caller) (*Request, *Refusal) {
	common := &wire.ConsumerGroupHeartbeatRequest{Group: q.Group, MemberID: q.MemberID, MemberEpoch: q.MemberEpoch,
		InstanceID: q.InstanceID, RackID: q.RackID, RebalanceTimeoutMillis: q.RebalanceTimeoutMillis}
	r := &Request{q: common, id: q.MemberID, caller: caller, streams: &streamsRequest{q: q}}
	if why := r.malformed(); why != "" {
		return nil, &Refusal{Code: kafka.ErrInvalidRequest, Why: why}
	}
	if r.Joins() {
		topology, no := streamstopology.Parse(q.Topology)
		if no != nil {
			return nil, &Refusal{Code: no.Code, Why: no.Why}
		}
		r.streams.topology = topology
	}
	return r, nil
}

// malformed returns the reason why the fields of the streams protocol are invalid, or "" if they are valid.
func (r *streamsRequest) malformed() string {
	q := r.q
	joins := q.MemberEpoch == epochJoin
	switch {
	case (q.ActiveTasks == nil) != (q.StandbyTasks == nil) || (q.ActiveTasks == nil) != (q.WarmupTasks == nil):
		return "a heartbeat must list active, standby and warm-up tasks together, or none of them"
	case joins && (q.ActiveTasks == nil || len(q.ActiveTasks)+len(q.StandbyTasks)+len(q.WarmupTasks) > 0):
		return "the first heartbeat must list the member's tasks, and the lists must be empty"
	case joins != (q.Topology != nil):
		return "the first heartbeat must have the topology, and no later one"
	case len(text(q.ProcessID)) > math.MaxInt16 || q.UserEndpoint != nil && len(q.UserEndpoint.Host) > math.MaxInt16:
		return "the process id or the endpoint's host is longer than 32,767 bytes"
	}
	return ""
}

// describeProcess copies to p what only a join says. A member without a process id counts as a process of its own.
func (r *streamsRequest) describeProcess(p *profile) {
	if p.process = text(r.q.ProcessID); p.process == "" {
		p.process = r.q.MemberID
	}
	if e := r.q.UserEndpoint; e != nil {
		p.endpoint = wire.Endpoint{Host: e.Host, Port: e.Port}
	}
}

// reportOf returns the tasks that a member of the process claims to own. It ignores unknown subtopologies.
func (x *streams) reportOf(q *wire.StreamsGroupHeartbeatRequest, process string) ownedReport {
	report := ownedReport{present: q.ActiveTasks != nil}
	add := func(lists []wire.TaskIDs, r role) {
		for _, tasks := range lists {
			if index, exists := x.indexes[tasks.SubtopologyID]; exists {
				report.owned = appendNumbers(report.owned, taskAs(groupassignor.Task{Subtopology: index}, r).TopicID, tasks.Partitions)
			}
		}
	}
	add(q.ActiveTasks, role{})
	add(q.StandbyTasks, standbyIn(process))
	report.owned = sorted(report.owned)
	return report
}

// noteOffsets keeps how much state of each task the process of member m has on its disk, if the heartbeat says so. The
// offsets only improve later assignments, so they are dropped if memory is short.
func (g *Group) noteOffsets(s *Step, m *member, reported []wire.TaskOffset) {
	if reported == nil || s.exceedsMemory(int64(len(reported)-len(m.taskOffsets))*targetWeight) {
		return
	}
	var offsets []groupassignor.TaskOffset
	for _, o := range reported {
		if index, exists := g.streams.indexes[o.SubtopologyID]; exists {
			task := groupassignor.Task{Subtopology: index, Partition: o.Partition}
			offsets = append(offsets, groupassignor.TaskOffset{Task: task, Offset: o.Offset})
		}
	}
	g.weight -= m.weight()
	m.taskOffsets = offsets
	g.weight += m.weight()
}
