package api

// ListGroups, key 16, versions 0 to 5.
//
//	3 flexible; 4 states and a filter by them (KIP-518); 5 types and a filter by
//	them (KIP-848)
//
// The groups of a partition that no broker has loaded are missing without an error, as in Kafka. Holdfast's tools detect
// that with the tagged field Coverage; see package listing.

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
		if q.Coverage {
			out.Partitions = a.partitionCount(kafka.OffsetsTopic)
		}
		for i, p := range parts {
			if p.Code != kafka.ErrNone {
				out.ErrorCode = int16(p.Code)
				if p.Code == kafka.ErrNotCoordinator { // which no client expects here, and none asks again after
					out.ErrorCode = int16(kafka.ErrCoordinatorNotAvailable)
				}
				continue
			}
			if q.Coverage {
				out.Listed = append(out.Listed, int32(shards.Index(i)))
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

// partitionCount returns the number of partitions of an internal topic, or 0 if it does not exist yet.
func (a *API) partitionCount(topic string) int32 {
	if t := a.o.Quorum.Image().TopicByName(topic); t != nil {
		return int32(len(t.Partitions))
	}
	return 0
}
