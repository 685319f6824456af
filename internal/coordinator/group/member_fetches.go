package group

import "holdfast/internal/protocol/kafka"

// This file tells a member's own OffsetFetch from that of a lag monitor, which may have the same host and client id. A
// member of the consumer protocol names itself in the request. A classic member does not, so it is known by the
// connections on which it sends SyncGroup and Heartbeat.

// memberFetcher returns the pseudo connection name in carryOverTracker.fetchers for a fetch that names a member.
func memberFetcher(id string) string { return "member " + id }

// NoteConnection records that a classic member has sent a request on the connection `conn`. The last two connections
// are kept, because franz-go sends SyncGroup on one of its own.
func (m *Machine) NoteConnection(group, memberID, conn string) {
	g := m.groups[group]
	if g == nil {
		return
	}
	if x := g.members[memberID]; x != nil && x.connections[0] != conn {
		x.connections = [2]string{conn, x.connections[0]}
	}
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
	x := g.members[memberID]
	if x == nil {
		return m.restarts.hasFetched(g.name, id, memberFetcher(memberID))
	}
	for _, conn := range x.connections {
		if conn != "" && m.restarts.hasFetched(g.name, id, conn) {
			return true
		}
	}
	return false
}
