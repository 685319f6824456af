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
	"context"
	"math"

	"holdfast/internal/coordinator/groupconsumer"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/coordinator/streamstopology"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/purgatory"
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
				if no := a.descriptionRefusal(&g.request, &d); no != nil {
					one.ErrorCode, one.ErrorMessage = int16(no.Code), &no.Why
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

// descriptionRefusal returns nil if the client may describe all topics of the group. The refusal names none of them.
func (a *API) descriptionRefusal(r *Request, d *groupconsumer.StreamsDescription) *groupconsumer.Refusal {
	if d.Topology == nil {
		return nil
	}
	no := a.topologyRefusal(r, d.Topology.Topics())
	if no != nil {
		no.Why = needsWholeTopology(r.Conn)
	}
	return no
}

// streamsTopology handles streamstopology.Operation.
func (a *API) streamsTopology(ctx context.Context, r *Request, q streamstopology.Query) (none streamstopology.Stored, _ error) {
	outcome := groupsvc.Await(ctx, func(w *purgatory.Waiter) *groupsvc.Ticket { return a.o.Coord.DescribeStreams(w, q.Group) })
	if outcome.Code != kafka.ErrNone {
		return none, outcome.Code
	}
	d, _ := outcome.Value.(groupconsumer.StreamsDescription)
	if d.Topology == nil {
		return none, nil
	}
	if no := a.descriptionRefusal(r, &d); no != nil {
		return none, refusalf(no.Code, "%s", no.Why)
	}
	return streamstopology.Stored{Topology: d.Topology.Append(nil)}, nil
}
