package group

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// History returns the recent rebalances and refused joins of the machine's groups.
func (m *Machine) History() *clienthistory.Groups { return &m.history }

func orEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

func (m *member) client() clienthistory.Client {
	return clienthistory.Client{Member: m.id, Instance: orEmpty(m.instance), ClientID: m.caller.ClientID, Host: m.caller.Host}
}

// event returns an event about m, which must still be a member. `reason` is what the client sent, or nil.
func (g *group) event(kind clienthistory.Kind, m *member, reason *string) clienthistory.Event {
	return clienthistory.Event{Kind: kind, Client: m.client(), ClientReason: orEmpty(reason), JoinedAt: m.joinedAt,
		MaxPollMs: m.rebalanceTimeout, SessionMs: m.sessionTimeout, IsLast: len(g.members) == 1}
}

func (o *operation) note(group string, e clienthistory.Event) {
	e.Time = o.wall
	o.history.Add(group, e)
}

// noteChange records an event after which a classic group must rebalance. If one call has several such events, the
// first counts as the reason.
func (o *operation) noteChange(g *group, e clienthistory.Event) {
	if g.phase != preparing && !g.hasReason {
		e.StartsRebalance, g.hasReason = true, true
	}
	o.note(g.name, e)
}

// noteRemoval records that a member is removed for a reason outside its application.
func (o *operation) noteRemoval(g *group, m *member, why string) {
	e := g.event(clienthistory.Removed, m, nil)
	e.Detail = why
	o.noteChange(g, e)
}

// rebalanceBecause starts a rebalance that no member has caused.
func (o *operation) rebalanceBecause(g *group, why string) {
	o.noteChange(g, clienthistory.Event{Kind: clienthistory.ByCoordinator, Detail: why})
	o.rebalance(g)
}

// noteRejoin records the JoinGroup of an existing member, unless the member only follows a rebalance in progress.
func (o *operation) noteRejoin(g *group, m *member, r *JoinRequest) {
	if g.phase == preparing {
		return
	}
	kind, before, after := clienthistory.Rejoined, map[string]struct{}{}, map[string]struct{}{}
	if g.protocolType == consumerProtocol && readTopics(g.metadata(m), before) && readTopics(r.Protocols[0].Metadata, after) &&
		!maps.Equal(before, after) {
		kind = clienthistory.Resubscribed
	}
	o.noteChange(g, g.event(kind, m, r.Reason))
}

// identify validates the ids in a member's request, and records it if the member is fenced.
func (o *operation) identify(g *group, id string, instance *string) (*member, kafka.ErrorCode) {
	m, code := g.validate(id, instance)
	if code == kafka.ErrFencedInstanceID {
		o.history.AddFenced(g.name, id, o.wall)
	}
	return m, code
}

// noteIfRefused records the JoinGroup request r if the operation has answered it with an error.
func (o *operation) noteIfRefused(call CallID, r *JoinRequest) {
	for _, reply := range o.effects.Replies {
		if response, ok := reply.Response.(*wire.JoinGroupResponse); ok && reply.Call == call && response.ErrorCode != 0 {
			code := kafka.ErrorCode(response.ErrorCode)
			who := clienthistory.Client{Member: r.MemberID, Instance: orEmpty(r.InstanceID), ClientID: r.Caller.ClientID,
				Host: r.Caller.Host}
			o.noteRefusal(r.Group,
				clienthistory.Event{Client: who, Code: code, ClientReason: orEmpty(r.Reason), Detail: o.whyRefused(r, code)})
		}
	}
}

// NoteRefusal records a join that was refused before it reached the machine.
func (m *Machine) NoteRefusal(now kafka.Timestamp, group string, e clienthistory.Event) Effects {
	o := m.begin(now)
	o.noteRefusal(group, e)
	return o.finish()
}

// noteRefusal records a refused join. It leaves out the errors that are ordinary steps of joining.
func (o *operation) noteRefusal(group string, e clienthistory.Event) {
	isStep := e.Code == kafka.ErrMemberIDRequired || e.Code == kafka.ErrUnknownMemberID || e.Code == kafka.ErrCoordinatorLoadInProgress
	if !isStep && validGroup(group) {
		e.Kind = clienthistory.Refused
		o.note(group, e)
	}
}

// whyRefused explains an error of JoinGroup, whose response has no field for a message.
func (o *operation) whyRefused(r *JoinRequest, code kafka.ErrorCode) string {
	g := o.groups[r.Group]
	switch {
	case code == kafka.ErrInvalidSessionTimeout:
		return fmt.Sprintf("its session.timeout.ms is %d, and the broker accepts %d to %d", r.SessionTimeoutMillis,
			millis(o.settings.MinSession), millis(o.settings.MaxSession))
	case code == kafka.ErrGroupMaxSizeReached:
		return "the group has reached its limit of members or of memory"
	case code == kafka.ErrCoordinatorNotAvailable:
		return "the coordinator cannot write, for lack of disk space or of replicas"
	case code != kafka.ErrInconsistentGroupProtocol:
		return ""
	case o.shares.owns(r.Group):
		return "the group is a share group"
	case g == nil || g.phase == empty:
		return "it names no protocol type or no assignor"
	case g.isStreams():
		return "the group has members with group.protocol=streams"
	case g.protocolType != r.ProtocolType:
		return fmt.Sprintf("its protocol type is %.50q, and that of the group is %.50q", r.ProtocolType, g.protocolType)
	}
	var offered []string
	accepted := g.commonProtocols()
	for _, p := range r.Protocols {
		if _, isShared := slices.BinarySearch(accepted, p.Name); isShared || len(accepted) == 0 {
			return "the group uses the consumer protocol, and group.consumer.migration.policy or an unreadable subscription keeps it out"
		}
		offered = append(offered, p.Name)
	}
	return clienthistory.AssignorMismatch(offered, accepted)
}

// commonProtocols returns the sorted names of the assignors that all classic members support.
func (g *group) commonProtocols() []string {
	if g.consumer != nil {
		return g.consumer.CommonProtocols()
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(g.supported)), func(name string) bool { return g.supported[name] < len(g.members) })
}

// noteIfProgress records that a member's commit advances an offset. Call it before the entry replaces that offset.
func (o *operation) noteIfProgress(g *group, r *CommitRequest, e offsetEntry) {
	if t := g.offsets[e.tp.Topic]; t != nil {
		if old, has := t.partitions[e.tp.Partition]; has && old.offset >= e.value.offset {
			return
		}
	}
	o.history.AddProgress(g.name, r.MemberID)
}

// unchangedAt returns for at least how many milliseconds the offset has had its value.
func (c committed) unchangedAt(wall kafka.Timestamp) int64 {
	return max(0, int64(wall-c.at)) + int64(c.repeatedMs)
}

// after returns c as the successor of `old`. Many clients commit periodically even if they have made no progress.
func (c committed) after(old committed) committed {
	c.repeatedMs, c.intervalMs = 0, 0
	switch heldMs := uint32(min(old.unchangedAt(c.at), math.MaxUint32)); {
	case c.topicID != old.topicID:
	case c.offset == old.offset:
		c.repeatedMs, c.intervalMs = heldMs, old.intervalMs
	case c.offset > old.offset:
		c.intervalMs = max(1, heldMs)
	}
	return c
}

// Report returns the history of a group. A group that does not exist may have one too, if all its joins were refused.
func (m *Machine) Report(now kafka.Timestamp, name string) clienthistory.Report {
	o := m.begin(now)
	r, g := m.history.Report(name, o.wall), m.groups[name]
	if g == nil {
		return r
	}
	if g.phase == preparing && !g.initial || g.phase == completing {
		r.Wait = o.waitOf(g)
	}
	r.UnchangedMs, r.Progress = map[string]map[int32]int64{}, map[string]map[int32]clienthistory.Progress{}
	catalog := m.catalog()
	for key, offsets := range g.offsets {
		for index, c := range offsets.partitions {
			topic := listedAs(catalog, key, c.topicID)
			if topic == "" {
				continue
			}
			if r.UnchangedMs[topic] == nil {
				r.UnchangedMs[topic], r.Progress[topic] = map[int32]int64{}, map[int32]clienthistory.Progress{}
			}
			r.UnchangedMs[topic][int32(index)] = max(1, c.unchangedAt(o.wall)) // 0 would mean unknown
			r.Progress[topic][int32(index)] = clienthistory.Progress{Offset: int64(c.offset), IntervalMs: int64(c.intervalMs)}
		}
	}
	return r
}

// Storms returns the groups that keep rebalancing, with their committed offsets.
func (m *Machine) Storms(wall kafka.Timestamp) []clienthistory.Storm {
	storms := m.history.Storms(wall)
	if len(storms) == 0 {
		return nil
	}
	m.EachGroup(func(name string, offsets []Position) {
		i := slices.IndexFunc(storms, func(s clienthistory.Storm) bool { return s.Group == name })
		if i < 0 {
			return
		}
		storms[i].Offsets = map[kafka.TopicIDPartition]kafka.Offset{}
		for _, p := range offsets {
			storms[i].Offsets[kafka.TopicIDPartition{TopicID: p.TopicID, Partition: p.Partition}] = p.Offset
		}
	})
	return storms
}

func (o *operation) waitOf(g *group) clienthistory.Wait {
	w := clienthistory.Wait{ElapsedMs: max(0, int64(o.wall-g.since)), RemainingMs: max(0, int64(g.deadline.due-o.now)),
		ForAssignment: g.phase == completing}
	for m := g.first; m != nil; m = m.next {
		if g.phase == preparing && !m.join.set || g.phase == completing && g.isLeader(m) {
			w.Add(m.client(), max(0, int64(o.now-m.session.due)+int64(m.sessionTimeout)))
		}
	}
	if g.phase == preparing {
		for _, id := range slices.Sorted(maps.Keys(g.pending)) {
			w.Add(clienthistory.Client{Member: id}, -1)
		}
	}
	return w
}
