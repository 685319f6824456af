package api

// ShareGroupDescribe, key 77, version 1 (KIP-932).

import (
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/access"
)

func shareGroupDescribe(a *API, r *Request) (*Reply, Pending) {
	q := wire.NewShareGroupDescribeRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	names := firsts(q.GroupIDs, func(id *string) string { return *id })
	g := a.newGrouped(r, len(names), groupWait)
	tickets := a.once(r, g.waiter, names, func(i int) *groupsvc.Ticket {
		if names[i] == "" {
			return groupsvc.Refused(g.waiter, kafka.ErrInvalidGroupID)
		}
		return a.o.Coord.DescribeShares(g.waiter, names[i])
	})
	return g.await(func(parts []groupsvc.Outcome) wire.Message {
		out := wire.NewShareGroupDescribeResponse()
		for i, p := range parts {
			one := wire.NewShareGroupDescribeResponseGroup()
			one.GroupID, one.ErrorCode = names[i], int16(p.Code)
			if p.Code == kafka.ErrNone {
				one = a.describableShares(r.Conn, p.Value.(wire.ShareGroupDescribeResponseGroup))
			}
			if q.IncludeAuthorizedOperations && one.ErrorCode == 0 {
				one.AuthorizedOperations = a.operationsOn(r.Conn, access.Group, one.GroupID)
			}
			out.Groups = append(out.Groups, one)
		}
		return &out
	}, tickets...)
}

// describableShares returns the share group description unchanged, or an authorization error if the group is
// assigned a topic that the client may not describe. The error does not name the topic.
func (a *API) describableShares(c *Conn, g wire.ShareGroupDescribeResponseGroup) wire.ShareGroupDescribeResponseGroup {
	for _, m := range g.Members {
		for _, t := range m.Assignment.TopicPartitions {
			if code := a.refusal(c, wire.KeyShareGroupDescribe, "Topics", t.Topic); code != kafka.ErrNone {
				out := wire.NewShareGroupDescribeResponseGroup()
				out.GroupID, out.ErrorCode, out.ErrorMessage = g.GroupID, int16(code), new(needsEveryTopic(c))
				return out
			}
		}
	}
	return g
}
