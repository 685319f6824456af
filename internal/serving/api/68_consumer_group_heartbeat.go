package api

// ConsumerGroupHeartbeat, key 68, versions 0 and 1 (KIP-848).
//
//	1 a pattern; the member brings its own id (KIP-1082)
//
// Behaviours: it is answered when what the reply says about its member is durable.
//
// Deviations from Apache Kafka:
//   - A member of a group that is gone gets UNKNOWN_MEMBER_ID, after which clients join again.
//   - After `cluster recover`, a reply of version 1 has no member id: see echoedID.
//   - Package groupconsumer lists the others.

import (
	"fmt"

	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/coordinator/groupconsumer"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func (a *API) consumerGroupHeartbeat(r *Request) (*Reply, Pending) {
	q := wire.NewConsumerGroupHeartbeatRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	asked, no := a.checkedHeartbeat(r, &q)
	if no != nil {
		a.fail(r)
		a.complainOfHeartbeat(r, q.Group, no.Code, no.Why)
		a.noteRefusedHeartbeat(r, &q, no.Code)
		return respond(r, group.RefusedHeartbeat(no)), nil
	}
	a.awaitOffsetsOpenedInReader()
	g, version := a.newGrouped(r, 1, groupWait), r.Header.Version
	return g.await(func(parts []groupsvc.Outcome) wire.Message {
		if parts[0].Code != kafka.ErrNone {
			return &wire.ConsumerGroupHeartbeatResponse{ErrorCode: int16(parts[0].Code)}
		}
		out := parts[0].Value.(*wire.ConsumerGroupHeartbeatResponse)
		if q.MemberEpoch > 0 { // The coordinator records a refused join itself.
			a.noteRequest(&g.request, clienthistory.Heartbeat, q.Group, q.MemberID, kafka.ErrorCode(out.ErrorCode))
		}
		if out.MemberID != nil {
			a.o.Coord.NoteConnection(q.Group, *out.MemberID, connectionOf(&g.request))
		}
		if out.ErrorMessage != nil {
			a.complainOfHeartbeat(&g.request, q.Group, kafka.ErrorCode(out.ErrorCode), *out.ErrorMessage)
		}
		if version >= heartbeatBringsID {
			out.MemberID = echoedID(out.MemberID, out.MemberEpoch)
		}
		return out
	}, a.o.Coord.ConsumerHeartbeat(g.waiter, asked))
}

// heartbeatBringsID is the first version of ConsumerGroupHeartbeat whose members choose their ids.
const heartbeatBringsID = 1

// echoedID is the member id in a reply to a member that has chosen it. librdkafka reads that id up to the next zero byte, which
// it expects at the start of the epoch. After `cluster recover` epochs begin with another byte, so the id is left out.
func echoedID(id *string, epoch int32) *string {
	if epoch>>24 > 0 {
		return nil
	}
	return id
}

// complainOfHeartbeat names a refusal in the log, because some clients try again for ever and say nothing. It leaves out
// those after which a member only joins again.
func (a *API) complainOfHeartbeat(r *Request, name string, code kafka.ErrorCode, why string) {
	if code != kafka.ErrUnknownMemberID && code != kafka.ErrFencedMemberEpoch {
		a.complain(r, code, "", fmt.Sprintf("group %q: %s", clipName(name), why))
	}
}

// checkedHeartbeat does what needs no coordinator: rights and the form of the request.
func (a *API) checkedHeartbeat(r *Request, q *wire.ConsumerGroupHeartbeatRequest) (*groupconsumer.Request, *groupconsumer.Refusal) {
	const key = wire.KeyConsumerGroupHeartbeat
	if code := a.refusal(r.Conn, key, "Group", q.Group); code != kafka.ErrNone {
		return nil, &groupconsumer.Refusal{Code: code, Why: a.needs(r.Conn, key, "Group", q.Group)}
	}
	for _, topic := range q.SubscribedTopicNames {
		if code := a.refusal(r.Conn, key, "Topics", topic); code != kafka.ErrNone {
			return nil, &groupconsumer.Refusal{Code: code, Why: a.needs(r.Conn, key, "Topics", topic)}
		}
	}
	who := memberCaller(r)
	return groupconsumer.NewRequest(q, r.Header.Version, who, a.o.Coord.NewMemberID)
}

// memberCaller returns the sender of a request with everything that the coordinator needs to authorize its topics.
func memberCaller(r *Request) groupconsumer.Caller {
	from := caller(r)
	return groupconsumer.Caller{ClientID: from.ClientID, Host: from.Host, Principal: r.Conn.Principal,
		UserGroups: string(r.Conn.UserGroups())}
}
