package api

// SyncGroup, key 14, versions 0 to 5.
//
//	3 static members (KIP-345); 4 flexible; 5 protocol type and name (KIP-559)
//
// Behaviours: members wait for their leader's assignment, which is durable before
// anybody hears of it. The response is never COORDINATOR_LOAD_IN_PROGRESS, which makes Java's poll() throw.

import (
	"time"

	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// syncWait is longer than any rebalance: the coordinator ends the wait.
const syncWait = time.Hour

func (a *API) syncGroup(r *Request) (*Reply, Pending) {
	q := wire.NewSyncGroupRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	if !a.may(r.Conn, r.Header.Key, "Group", q.Group) {
		return respond(r, &wire.SyncGroupResponse{ErrorCode: int16(kafka.ErrGroupAuthorizationFailed)}), nil
	}
	a.o.Coord.NoteConnection(q.Group, q.MemberID, connectionOf(r))
	g := a.newGrouped(r, 1, syncWait)
	g.members = true
	return g.await(func(parts []groupsvc.Outcome) wire.Message {
		code := parts[0].Code
		switch code {
		case kafka.ErrNone:
			out := parts[0].Value.(*wire.SyncGroupResponse)
			if out.ErrorCode != int16(kafka.ErrCoordinatorLoadInProgress) {
				return out
			}
			// The coordinator lacks memory or current metadata. A new JoinGroup may succeed at once, so this response
			// has to make the client back off.
			code = kafka.ErrCoordinatorNotAvailable
		case kafka.ErrCoordinatorLoadInProgress:
			code = kafka.ErrRebalanceInProgress // As in Kafka. The client backs off when its JoinGroup meets the load.
		}
		return &wire.SyncGroupResponse{ErrorCode: int16(code)}
	}, a.o.Coord.Sync(g.waiter, &q))
}
