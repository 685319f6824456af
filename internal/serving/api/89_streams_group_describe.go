package api

// StreamsGroupDescribe, key 89, versions 0 and 1 (KIP-1071).
//
//	1 the assignor's name, and a description of the topology if one is stored, which it never is here
//
// Behaviours: a group of another type gets GROUP_ID_NOT_FOUND.
//
// Deviations from Apache Kafka:
//   - Members have no client tags and no end offsets of tasks.
//   - ConsumerGroupDescribe and DescribeGroups also describe a streams group, with the partitions of its active tasks.

import (
	"math"

	"holdfast/internal/coordinator/groupconsumer"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/access"
)

// descriptionNotStored is the status of a topology description that the broker does not have.
const descriptionNotStored = 1

func streamsGroupDescribe(a *API, r *Request) (*Reply, Pending) {
	q := wire.NewStreamsGroupDescribeRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	g := a.newGrouped(r, len(q.Groups), groupWait)
	tickets := a.once(r, g.waiter, q.Groups, func(i int) *groupsvc.Ticket { return a.o.Coord.DescribeStreams(g.waiter, q.Groups[i]) })
	return g.await(func(parts []groupsvc.Outcome) wire.Message {
		out := wire.NewStreamsGroupDescribeResponse()
		for i, p := range parts {
			one := wire.StreamsGroupDescribeResponseGroup{Group: q.Groups[i], ErrorCode: int16(p.Code)}
			if d, isDescribed := p.Value.(groupconsumer.StreamsDescription); isDescribed && p.Code == kafka.ErrNone {
				if no := a.topologyRefusal(&g.request, d.Topics); no != nil {
					one.ErrorCode, one.ErrorMessage = int16(no.Code), new(needsWholeTopology(r.Conn))
				} else {
					one = d.Group
				}
			}
			one.AuthorizedOperations = math.MinInt32
			if q.IncludeAuthorizedOperations && one.ErrorCode == 0 {
				one.AuthorizedOperations = a.operationsOn(r.Conn, access.Group, one.Group)
			}
			if q.IncludeTopologyDescription && one.ErrorCode == 0 {
				one.TopologyDescriptionStatus = descriptionNotStored
			}
			out.Groups = append(out.Groups, one)
		}
		return &out
	}, tickets...)
}
