package api

// This file handles the offsets that were deleted before a group consumed them. The internal requests TellRemovals
// and FindRests (keys 30017 and 30018) bring that information to the group coordinators, and package groupgaps
// handles them. Holdfast's tools read and accept missed offsets through tagged fields of DescribeGroups, ListGroups
// and DeleteGroups.

import (
	"context"
	"slices"

	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func (a *API) handleGapRequest(r *Request, q wire.Request) Pending {
	return later(r, shortWaitMax, func(ctx context.Context) wire.Message { return a.o.Notices.Handle(ctx, q) })
}

// visibleMissed filters a group's list of missed offsets, and keeps only the topics whose committed offsets the
// client may fetch.
func (a *API) visibleMissed(c *Conn, list []wire.DescribeGroupsResponseGroupMissed) []wire.DescribeGroupsResponseGroupMissed {
	return slices.DeleteFunc(list, func(t wire.DescribeGroupsResponseGroupMissed) bool {
		return !a.sees(c, wire.KeyOffsetFetch, "Topics", t.Topic)
	})
}

// acceptMissed handles a DeleteGroups request with the tagged field Accepted, with which a user acknowledges that a
// group has missed records. The request's Groups list is empty, so a broker that does not know the tag deletes
// nothing.
func (a *API) acceptMissed(r *Request, q *wire.DeleteGroupsRequest) (*Reply, Pending) {
	answer := func(code kafka.ErrorCode) wire.Message {
		return &wire.DeleteGroupsResponse{Groups: []wire.DeleteGroupsResponseGroup{{Group: q.AcceptGroup, ErrorCode: int16(code)}}}
	}
	if code := a.acceptRefusal(r.Conn, q); code != kafka.ErrNone {
		return respond(r, answer(code)), nil
	}
	g := a.newGrouped(r, 1, groupWait)
	return g.await(func(parts []groupsvc.Outcome) wire.Message {
		if code, replied := parts[0].Value.(kafka.ErrorCode); replied && parts[0].Code == kafka.ErrNone {
			return answer(code)
		}
		return answer(parts[0].Code)
	}, g.inTime(r, func() *groupsvc.Ticket { return a.o.Coord.AcceptMissed(g.waiter, q.AcceptGroup, q.Accepted) }))
}

// acceptRefusal authorizes a request to accept missed records. It requires the same permissions as an offset
// commit, because a client that may commit could skip those records anyway.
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
