package api

// ListGroups, key 16, versions 0 to 5.
//
//	3 flexible; 4 states and a filter by them (KIP-518); 5 types and a filter by
//	them (KIP-848)

import (
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func (a *API) listGroups(r *Request) (*Reply, Pending) {
	q := wire.NewListGroupsRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	shards := a.o.Coord.Shards()
	g := a.newGrouped(r, len(shards), groupWait)
	return g.await(func(parts []groupsvc.Outcome) wire.Message {
		out := wire.NewListGroupsResponse()
		for _, p := range parts {
			if p.Code != kafka.ErrNone {
				out.ErrorCode = int16(p.Code)
				if p.Code == kafka.ErrNotCoordinator { // which no client expects here, and none asks again after
					out.ErrorCode = int16(kafka.ErrCoordinatorNotAvailable)
				}
				continue
			}
			for _, one := range p.Value.([]wire.ListGroupsResponseGroup) {
				if a.sees(r.Conn, wire.KeyListGroups, "", one.Group) {
					out.Groups = append(out.Groups, one)
				}
			}
		}
		return &out
	}, shards.List(g.waiter, &q)...)
}
