package api

// Heartbeat, key 12, versions 0 to 4.
//
//	3 static members (KIP-345); 4 flexible

import (
	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func (a *API) heartbeat(r *Request) (*Reply, Pending) {
	q := wire.NewHeartbeatRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	if !a.may(r.Conn, r.Header.Key, "Group", q.Group) {
		a.noteRequest(r, clienthistory.Heartbeat, q.Group, q.MemberID, kafka.ErrGroupAuthorizationFailed)
		return respond(r, &wire.HeartbeatResponse{ErrorCode: int16(kafka.ErrGroupAuthorizationFailed)}), nil
	}
	a.o.Coord.NoteConnection(q.Group, q.MemberID, connectionOf(r))
	g := a.newGrouped(r, 1, groupWait)
	return g.await(func(parts []groupsvc.Outcome) wire.Message {
		switch parts[0].Code {
		case kafka.ErrNone:
			out := parts[0].Value.(*wire.HeartbeatResponse)
			a.noteRequest(&g.request, clienthistory.Heartbeat, q.Group, q.MemberID, kafka.ErrorCode(out.ErrorCode))
			return out
		case kafka.ErrCoordinatorLoadInProgress:
			// As in Kafka: a member must not give its place up because the broker has
			// just started.
			return &wire.HeartbeatResponse{}
		}
		return &wire.HeartbeatResponse{ErrorCode: int16(parts[0].Code)}
	}, a.o.Coord.Heartbeat(g.waiter, &q))
}
