package api

// What groups have missed. TellRemovals and FindRests, keys 30017 and 30018, bring it to the coordinators, and package notice answers
// them. Our own tools read and accept it through tagged fields of DescribeGroups, ListGroups and DeleteGroups.

import (
	"context"
	"slices"

	"holdfast/internal/coordinator/coord"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func (a *API) aboutMissed(r *Request, q wire.Request) Pending {
	return later(r, shortWaitMax, func(ctx context.Context) wire.Message { return a.o.Notices.Answer(ctx, q) })
}

// visibleMissed leaves out the topics whose offsets the client would not be told either.
func (a *API) visibleMissed(c *Conn, list []wire.DescribeGroupsResponseGroupMissed) []wire.DescribeGroupsResponseGroupMissed {
	return slices.DeleteFunc(list, func(t wire.DescribeGroupsResponseGroupMissed) bool {
		return !a.sees(c, wire.KeyOffsetFetch, "Topics", t.Topic)
	})
}

// acceptMissed answers a DeleteGroups with the tag Accepted. That names no group in Groups, so a broker that does not know the
// tag deletes nothing.
func (a *API) acceptMissed(r *Request, q *wire.DeleteGroupsRequest) (*Reply, Pending) {
	answer := func(code kafka.ErrorCode) wire.Message {
		return &wire.DeleteGroupsResponse{Groups: []wire.DeleteGroupsResponseGroup{{Group: q.AcceptGroup, ErrorCode: int16(code)}}}
	}
	if code := a.acceptRefusal(r.Conn, q); code != kafka.ErrNone {
		return respond(r, answer(code)), nil
	}
	g := a.newGrouped(r, 1, groupWait)
	return g.await(func(parts []coord.Outcome) wire.Message {
		if code, replied := parts[0].Value.(kafka.ErrorCode); replied && parts[0].Code == kafka.ErrNone {
			return answer(code)
		}
		return answer(parts[0].Code)
	}, g.inTime(r, func() *coord.Ticket { return a.o.Coord.AcceptMissed(g.waiter, q.AcceptGroup, q.Accepted) }))
}

// acceptRefusal asks for the rights of a commit: who may move a group past records may also accept that it has missed some.
func (a *API) acceptRefusal(c *Conn, q *wire.DeleteGroupsRequest) kafka.ErrorCode {
	if code := a.refusal(c, wire.KeyDeleteGroups, "AcceptGroup", q.AcceptGroup); code != kafka.ErrNone {
		return code
	}
	image := a.o.Quorum.Image().Served()
	for _, x := range q.Accepted {
		t := image.TopicByID(x.TopicID)
		if t == nil {
			return kafka.ErrUnknownTopicID
		}
		if code := a.refusal(c, wire.KeyDeleteGroups, "Accepted", t.Name); code != kafka.ErrNone {
			return code
		}
	}
	return kafka.ErrNone
}
