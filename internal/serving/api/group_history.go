package api

import (
	"encoding/json"
	"maps"

	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// withHistory returns a group's description with its history in a tagged field. The history names only the topics
// whose committed offsets the client may fetch.
func (a *API) withHistory(c *Conn, d groupsvc.Described) wire.DescribeGroupsResponseGroup {
	maps.DeleteFunc(d.History.UnchangedMs, func(topic string, _ map[int32]int64) bool {
		return !a.sees(c, wire.KeyOffsetFetch, "Topics", topic)
	})
	d.Group.History, _ = json.Marshal(d.History) // strings and integers cannot fail
	return d.Group
}

// noteRefusedJoin adds a join that checkedHeartbeat has refused to the group's history, unless the client has no access
// to the group. The error message is left out, because it may name a principal and a topic.
func (a *API) noteRefusedJoin(r *Request, q *wire.ConsumerGroupHeartbeatRequest, code kafka.ErrorCode) {
	if q.MemberEpoch == 0 && code != kafka.ErrGroupAuthorizationFailed {
		from := caller(r)
		a.o.Coord.NoteRefusal(q.Group,
			clienthistory.Event{Code: code, Client: clienthistory.Client{Member: q.MemberID, ClientID: from.ClientID, Host: from.Host}})
	}
}
