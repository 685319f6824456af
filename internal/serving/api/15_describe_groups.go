package api

// DescribeGroups, key 15, versions 0 to 6.
//
//	3 authorised operations (KIP-430); 4 static members (KIP-345); 5 flexible
//	6 an unknown group is GROUP_ID_NOT_FOUND with a message (KIP-1043)

import (
	"math"

	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/access"
)

func (a *API) describeGroups(r *Request) (*Reply, Pending) {
	q := wire.NewDescribeGroupsRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	g := a.newGrouped(r, len(q.Groups), groupWait)
	tickets := a.once(r, g.waiter, q.Groups, func(i int) *groupsvc.Ticket {
		if q.History {
			return a.o.Coord.DescribeHistory(g.waiter, r.Header.Version, q.Groups[i])
		}
		if q.Missed {
			return a.o.Coord.DescribeMissed(g.waiter, r.Header.Version, q.Groups[i])
		}
		return a.o.Coord.Describe(g.waiter, r.Header.Version, q.Groups[i])
	})
	return g.await(func(parts []groupsvc.Outcome) wire.Message {
		out := wire.NewDescribeGroupsResponse()
		for i, p := range parts {
			one := wire.DescribeGroupsResponseGroup{Group: q.Groups[i], ErrorCode: int16(p.Code)}
			if p.Code == kafka.ErrNone && q.History {
				one = a.withHistory(r.Conn, p.Value.(groupsvc.Described))
			} else if p.Code == kafka.ErrNone {
				one = p.Value.(wire.DescribeGroupsResponseGroup)
			}
			one.Missed = a.visibleMissed(r.Conn, one.Missed)
			one.AuthorizedOperations = math.MinInt32
			if q.IncludeAuthorizedOperations && one.ErrorCode == 0 {
				one.AuthorizedOperations = a.operationsOn(r.Conn, access.Group, one.Group)
			}
			out.Groups = append(out.Groups, one)
		}
		return &out
	}, tickets...)
}
