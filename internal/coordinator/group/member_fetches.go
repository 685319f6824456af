package group

import "holdfast/internal/protocol/kafka"

// This file tells a member's own OffsetFetch from that of a lag monitor, which may have the same host and client id. A
// member is known by the connections on which it sends SyncGroup and its heartbeats. In the consumer protocol it may
// also name itself in the request, as Java does and librdkafka does not.

// memberFetcher returns the pseudo connection name in carryOverTracker.fetchers for a fetch that names a member.
func memberFetcher(id string) string { return "member " + id }

// NoteConnection records that a member has sent a request on the connection `conn`. The last two connections
// are kept, because franz-go sends SyncGroup on one of its own.
func (m *Machine) NoteConnection(group, memberID, conn string) {
	g := m.groups[group]
	if g == nil {
		return
	}
	if latest := g.connectionsOf(memberID); latest != nil && latest[0] != conn {
		*latest = [2]string{conn, latest[0]}
	}
}

// connectionsOf returns a member's latest connections, the newest first, or nil if there is no such member.
func (g *group) connectionsOf(memberID string) *[2]string {
	if g.consumer != nil {
		return g.consumer.Connections(memberID)
	}
	if x := g.members[memberID]; x != nil {
		return &x.connections
	}
	return nil
}

// noteMemberFetch records a fetch of a truncated offset by the member that the request names, if it names one.
func (m *Machine) noteMemberFetch(g *group, memberID *string, id kafka.TopicIDPartition) {
	if g.consumer == nil || memberID == nil {
		return
	}
	c, _ := g.stored(id)
	if _, isMember := g.clientOf(*memberID); isMember && c.isTruncated {
		m.restarts.noteFetcher(g.name, id, memberFetcher(*memberID))
	}
}

// hasMemberFetched reports whether a member has fetched the group's offset since the offset was marked.
func (m *Machine) hasMemberFetched(g *group, memberID string, id kafka.TopicIDPartition) bool {
	latest := g.connectionsOf(memberID)
	if latest == nil {
		return false
	}
	for _, conn := range [...]string{memberFetcher(memberID), latest[0], latest[1]} {
		if conn != "" && m.restarts.hasFetched(g.name, id, conn) {
			return true
		}
	}
	return false
}
