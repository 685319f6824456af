package api

// ConsumerGroupDescribe, key 69, versions 0 and 1 (KIP-848).
//
//	1 the protocol of each member (KIP-1099)
//
// Behaviours: a classic group gets GROUP_ID_NOT_FOUND, which makes clients fall back to DescribeGroups.
//
// Deviations from Apache Kafka:
//   - A member's assignment includes the partitions that the member was told to revoke and still holds. Tagged
//     field 100 says for how long.

import (
	"math"
	"slices"

	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/access"
)

func consumerGroupDescribe(a *API, r *Request) (*Reply, Pending) {
	q := wire.NewConsumerGroupDescribeRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	g := a.newGrouped(r, len(q.Groups), groupWait)
	tickets := a.once(r, g.waiter, q.Groups, func(i int) *groupsvc.Ticket { return a.o.Coord.DescribeConsumers(g.waiter, q.Groups[i]) })
	return g.await(func(parts []groupsvc.Outcome) wire.Message {
		out := wire.NewConsumerGroupDescribeResponse()
		for i, p := range parts {
			one := wire.ConsumerGroupDescribeResponseGroup{Group: q.Groups[i], ErrorCode: int16(p.Code)}
			if p.Code == kafka.ErrNone {
				one = a.describable(r.Conn, p.Value.(wire.ConsumerGroupDescribeResponseGroup))
			}
			one.AuthorizedOperations = math.MinInt32
			if q.IncludeAuthorizedOperations && one.ErrorCode == 0 {
				one.AuthorizedOperations = a.operationsOn(r.Conn, access.Group, one.Group)
			}
			out.Groups = append(out.Groups, one)
		}
		return &out
	}, tickets...)
}

// describable returns the group description unchanged, or an authorization error if the group is assigned a topic
// that the client may not describe. The error does not name the topic.
func (a *API) describable(c *Conn, g wire.ConsumerGroupDescribeResponseGroup) wire.ConsumerGroupDescribeResponseGroup {
	allowed := map[string]bool{}
	for _, m := range g.Members {
		for _, t := range slices.Concat(m.Assignment.TopicPartitions, m.TargetAssignment.TopicPartitions) {
			if allowed[t.Topic] {
				continue
			}
			if code := a.refusal(c, wire.KeyConsumerGroupDescribe, "Topics", t.Topic); code != kafka.ErrNone {
				why := needsEveryTopic(c)
				return wire.ConsumerGroupDescribeResponseGroup{Group: g.Group, ErrorCode: int16(code), ErrorMessage: &why}
			}
			allowed[t.Topic] = true
		}
	}
	return g
}

func needsEveryTopic(c *Conn) string {
	return string(c.Principal) + " needs the Describe permission on every topic that the group reads"
}
