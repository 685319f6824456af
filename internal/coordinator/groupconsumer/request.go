package groupconsumer

import (
	"math"
	"slices"
	"strings"

	"holdfast/internal/coordinator/clientregex"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// These special member epochs in a heartbeat mean join, leave, and the temporary leave of a static member that
// restarts.
const (
	epochJoin        = 0
	epochLeave       = -1
	epochStaticLeave = -2
)

// Request is a heartbeat that NewRequest or NewStreamsRequest has validated.
type Request struct {
	q      *wire.ConsumerGroupHeartbeatRequest
	id     string
	caller Caller
	topics []string // sorted; nil if the subscribed topics are unchanged
	report ownedReport
	// streams is set for a StreamsGroupHeartbeat. q then has the fields that both requests share.
	streams *streamsRequest
}

// Group returns the group id of the request.
func (r *Request) Group() string { return r.q.Group }

// Joins reports whether the sender wants to become a member.
func (r *Request) Joins() bool { return r.q.MemberEpoch == epochJoin }

// NewRequest validates a ConsumerGroupHeartbeat request as far as is possible without the group's state. Compiling
// a pattern may be slow, so call NewRequest without holding a lock. newID generates the member id for a version 0
// request that joins without one.
func NewRequest(q *wire.ConsumerGroupHeartbeatRequest, version int16, caller Caller, newID func() string) (*Request, *Refusal) {
	r := &Request{q: q, id: q.MemberID, caller: caller, report: ownedReport{present: q.Topics != nil}}
	if r.id == "" && version == 0 && r.Joins() {
		r.id = newID()
	}
	if why := r.malformed(); why != "" {
		return nil, &Refusal{Code: kafka.ErrInvalidRequest, Why: why}
	}
	if expression := text(q.SubscribedTopicRegex); expression != "" {
		if _, err := clientregex.Compile(expression); err != nil {
			return nil, &Refusal{Code: kafka.ErrInvalidRegularExpression, Why: err.Error()}
		}
	}
	if q.SubscribedTopicNames != nil {
		r.topics = sortedNames(q.SubscribedTopicNames)
	}
	for _, t := range q.Topics {
		// Ignore a zero topic id, which comes from a client that has lost track of a topic.
		if id := kafka.TopicID(t.TopicID); !id.IsZero() {
			r.report.owned = appendNumbers(r.report.owned, id, t.Partitions)
		}
	}
	r.report.owned = sorted(r.report.owned)
	return r, nil
}

func sortedNames(names []string) []string {
	list := append([]string{}, names...)
	slices.Sort(list)
	return slices.Clip(append([]string{}, slices.Compact(list)...))
}

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

func blank(s *string) bool { return s != nil && strings.TrimSpace(*s) == "" }

// malformed returns the reason why the request is invalid, or "" if the request is valid.
func (r *Request) malformed() string {
	q := r.q
	switch {
	case blank(&q.Group):
		return "the group id is empty: set group.id"
	case blank(&r.id):
		return "the member id is empty"
	case blank(q.InstanceID):
		return "the instance id is empty: give group.instance.id a value, or leave it out"
	case blank(q.RackID):
		return "the rack is empty: give client.rack a value, or leave it out"
	case max(len(q.Group), len(r.id), len(text(q.InstanceID)), len(text(q.RackID))) > math.MaxInt16:
		return "an id or the rack is longer than 32,767 bytes"
	case q.MemberEpoch < epochStaticLeave:
		return "the member epoch is below -2"
	case q.MemberEpoch == epochStaticLeave && q.InstanceID == nil:
		return "only a static member can leave for a restart, and the request has no instance id"
	case q.RebalanceTimeoutMillis < -1:
		return "the rebalance timeout is negative"
	case r.Joins() && q.RebalanceTimeoutMillis == -1:
		return "the first heartbeat has no rebalance timeout"
	case r.IsStreams():
		return r.streams.malformed()
	case !r.Joins():
		return ""
	case q.Topics == nil || len(q.Topics) > 0:
		return "the first heartbeat must list the member's partitions, and the list must be empty"
	case q.SubscribedTopicNames == nil && q.SubscribedTopicRegex == nil:
		return "the first heartbeat has neither topics nor a pattern"
	}
	return ""
}

// updatedProfile returns the profile p with the fields of the request applied. Fields that the request omits keep
// their values from p.
func (r *Request) updatedProfile(p profile) profile {
	q := r.q
	p.Caller = r.caller
	if r.Joins() {
		p.instance = text(q.InstanceID)
	}
	if r.Joins() && r.IsStreams() {
		r.streams.describeProcess(&p)
	}
	if q.RackID != nil {
		p.rack = *q.RackID
	}
	if r.topics != nil {
		p.topics = r.topics
	}
	if q.SubscribedTopicRegex != nil {
		p.pattern = *q.SubscribedTopicRegex
	}
	if p.pattern == "" { // The groups can be large, and only the topics of a pattern are authorized later.
		p.UserGroups = ""
	}
	if q.ServerAssignor != nil {
		p.assignor = *q.ServerAssignor
	}
	if q.RebalanceTimeoutMillis >= 0 {
		p.rebalanceTimeout = q.RebalanceTimeoutMillis
	}
	return p
}
