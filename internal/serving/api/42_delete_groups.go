package api

// DeleteGroups, key 42, versions 0 to 2.
//
//	2 flexible

import (
	"holdfast/internal/coordinator/coord"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func (a *API) deleteGroups(r *Request) (*Reply, Pending) {
	q := wire.NewDeleteGroupsRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	if len(q.Accepted) > 0 {
		return a.acceptMissed(r, &q)
	}
	g := a.newGrouped(r, len(q.Groups), groupWait)
	tickets := a.once(r, g.waiter, q.Groups, func(i int) *coord.Ticket {
		return g.inTime(r, func() *coord.Ticket { return a.o.Coord.DeleteGroup(g.waiter, q.Groups[i]) })
	})
	return g.await(func(parts []coord.Outcome) wire.Message {
		out := wire.NewDeleteGroupsResponse()
		for i, p := range parts {
			if p.Code != kafka.ErrNone {
				out.Groups = append(out.Groups, wire.DeleteGroupsResponseGroup{Group: q.Groups[i], ErrorCode: int16(p.Code)})
				continue
			}
			out.Groups = append(out.Groups, p.Value.(*wire.DeleteGroupsResponse).Groups...)
		}
		return &out
	}, tickets...)
}
