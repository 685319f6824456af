package api

// ShareGroupHeartbeat, key 76, version 1 (KIP-932).
//
// Behaviours: the response is sent once the member state that it reports is durable. The API is advertised even if
// the feature level is too low for share groups, because librdkafka would otherwise silently look for another
// coordinator forever.
//
// Deviations from Apache Kafka:
//   - The response to the first heartbeat already has the assignment, which is every partition of the subscribed
//     topics.
//   - A member of a deleted group gets UNKNOWN_MEMBER_ID, after which clients rejoin.
//   - After `cluster recover`, a response has no member id. See echoedID.

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/coordinator/sharegroup"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// noShareGroups is the error message for share group requests while the cluster's feature level is too low.
const noShareGroups = "this cluster does not have share groups yet: run `holdfast cluster upgrade`, or use a consumer group"

func (a *API) hasShareGroups() bool {
	return a.o.Quorum.Image().FeatureLevel() >= meta.LevelShareGroups
}

// shareRefusal checks that the feature level allows share groups and that the client is authorized for the named
// resource. It returns nil if both checks pass. Every share group request starts with it.
func (a *API) shareRefusal(r *Request, field, name string) *sharegroup.Refusal {
	if !a.hasShareGroups() {
		return &sharegroup.Refusal{Code: kafka.ErrUnsupportedVersion, Why: noShareGroups}
	}
	if code := a.refusal(r.Conn, r.Header.Key, field, name); code != kafka.ErrNone {
		return &sharegroup.Refusal{Code: code, Why: needs(r.Conn, r.Header.Key, field, name)}
	}
	return nil
}

func shareGroupHeartbeat(a *API, r *Request) (*Reply, Pending) {
	q := wire.NewShareGroupHeartbeatRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	if no := a.checkShareHeartbeat(r, &q); no != nil {
		a.fail(r)
		a.complainOfHeartbeat(r, q.GroupID, no.Code, no.Why)
		a.noteRequest(r, clienthistory.Heartbeat, q.GroupID, q.MemberID, no.Code)
		return respond(r, &wire.ShareGroupHeartbeatResponse{ErrorCode: int16(no.Code), ErrorMessage: &no.Why}), nil
	}
	g, who := a.newGrouped(r, 1, groupWait), memberCaller(r)
	return g.await(func(parts []groupsvc.Outcome) wire.Message {
		if parts[0].Code != kafka.ErrNone {
			return &wire.ShareGroupHeartbeatResponse{ErrorCode: int16(parts[0].Code)}
		}
		out := parts[0].Value.(*wire.ShareGroupHeartbeatResponse)
		a.noteRequest(&g.request, clienthistory.Heartbeat, q.GroupID, q.MemberID, kafka.ErrorCode(out.ErrorCode))
		if out.ErrorMessage != nil {
			a.complainOfHeartbeat(&g.request, q.GroupID, kafka.ErrorCode(out.ErrorCode), *out.ErrorMessage)
		}
		out.MemberID = echoedID(out.MemberID, out.MemberEpoch)
		return out
	}, a.o.Coord.ShareHeartbeat(g.waiter, who, &q))
}

func (a *API) checkShareHeartbeat(r *Request, q *wire.ShareGroupHeartbeatRequest) *sharegroup.Refusal {
	if no := a.shareRefusal(r, "Group", q.GroupID); no != nil {
		return no
	}
	for _, topic := range q.SubscribedTopicNames {
		if no := a.shareRefusal(r, "Topics", topic); no != nil {
			return no
		}
	}
	if why := sharegroup.Malformed(q); why != "" {
		return &sharegroup.Refusal{Code: kafka.ErrInvalidRequest, Why: why}
	}
	return nil
}
