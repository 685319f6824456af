package listing

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Client sends requests to a cluster. *kgo.Client implements it.
type Client interface {
	kmsg.Requestor
	RequestSharded(context.Context, kmsg.Request) []kgo.ResponseShard
}

// Group is a listed group of any type, with the broker that has listed it.
type Group struct {
	wire.ListGroupsResponseGroup
	Coordinator int32
}

// GroupList holds the groups that the user may describe, by name.
type GroupList struct {
	ByName map[string]Group
	Coverage
}

// Names returns the sorted names of the groups.
func (l GroupList) Names() []string { return slices.Sorted(maps.Keys(l.ByName)) }

// Groups lists the groups in the given states, or all groups. It fails only if no broker answers.
func Groups(ctx context.Context, cl Client, states ...string) (GroupList, error) {
	q := kmsg.NewPtrListGroupsRequest()
	q.StatesFilter = states
	return GroupsBy(ctx, cl, q)
}

// GroupsBy is Groups for a request with other filters or tagged fields.
func GroupsBy(ctx context.Context, cl Client, q *kmsg.ListGroupsRequest) (l GroupList, err error) {
	q.UnknownTags.Set(wire.CoverageTag, []byte{1})
	l.ByName = map[string]Group{}
	l.Coverage, err = cover(ctx, cl, kafka.OffsetsTopic, func() (answers []answer) {
		for _, shard := range cl.RequestSharded(ctx, q) {
			told := wire.NewListGroupsResponse()
			if err := decode(shard, &told); err != nil {
				answers = append(answers, answer{shard.Meta.NodeID, err, untold, nil})
				continue
			}
			answers = append(answers, answer{shard.Meta.NodeID, kerr.ErrorForCode(told.ErrorCode), told.Partitions, told.Listed})
			for _, g := range told.Groups {
				l.ByName[g.Group] = Group{g, shard.Meta.NodeID}
			}
		}
		return answers
	})
	return l, err
}

// TransactionList maps the transactional ids that the user may describe to their producer ids.
type TransactionList struct {
	Producers map[string]int64
	Coverage
}

// Transactions lists the transactional ids that pass both filters. An empty filter passes all. Transactions fails only if no
// broker answers.
func Transactions(ctx context.Context, cl Client, producers []int64, states []string) (l TransactionList, err error) {
	q := kmsg.NewPtrListTransactionsRequest()
	q.ProducerIDFilters, q.StateFilters = producers, states
	q.UnknownTags.Set(wire.CoverageTag, []byte{1})
	l.Producers = map[string]int64{}
	l.Coverage, err = cover(ctx, cl, kafka.TransactionsTopic, func() (answers []answer) {
		for _, shard := range cl.RequestSharded(ctx, q) {
			told := wire.NewListTransactionsResponse()
			if err := decode(shard, &told); err != nil {
				answers = append(answers, answer{shard.Meta.NodeID, err, untold, nil})
				continue
			}
			answers = append(answers, answer{shard.Meta.NodeID, kerr.ErrorForCode(told.ErrorCode), told.Partitions, told.Listed})
			for _, t := range told.TransactionStates {
				l.Producers[t.TransactionalID] = t.ProducerID
			}
		}
		return answers
	})
	return l, err
}

// decode decodes a response again, because franz-go does not know Holdfast's tagged fields.
func decode(shard kgo.ResponseShard, into wire.Message) error {
	if shard.Err != nil {
		return shard.Err
	}
	return into.Decode(shard.Resp.AppendTo(nil), shard.Resp.GetVersion())
}
