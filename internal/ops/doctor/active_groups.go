package doctor

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cluster/risk"
	"holdfast/internal/ops/lag"
	"holdfast/internal/protocol/kafka"
)

// groupsWhere returns the consumer groups that have a position for which `is` returns true.
func (r *groupCollector) groupsWhere(is func(*risk.Topic, risk.GroupPosition) bool) []string {
	names := map[string]bool{}
	for at, list := range r.all {
		for _, x := range list {
			if _, isConsumerGroup := r.withMembers[x.Group]; isConsumerGroup && is(r.topics[at.Topic], x) {
				names[x.Group] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// recheckBehind fetches again the committed offsets that are below the log start, which was read later. Kafka Streams
// deletes records as soon as it has committed them, even while the offset is still pending in its transaction.
func (r *groupCollector) recheckBehind(ctx context.Context) {
	names := r.groupsWhere(func(_ *risk.Topic, x risk.GroupPosition) bool { return x.Committed < x.Start })
	if len(names) == 0 {
		return
	}
	fetched := kadm.NewClient(r.cl).FetchManyOffsets(kadm.RequireStable(ctx), names...)
	for at, list := range r.all {
		for i := range list {
			x := &list[i]
			switch o, found := fetched[x.Group].Fetched.Lookup(at.Topic, int32(at.Partition)); {
			case !found || x.Committed >= x.Start:
			case errors.Is(o.Err, kerr.UnstableOffsetCommit): // if the transaction aborts, the coordinator reports a gap
				x.Committed = x.Start
			case o.Err == nil:
				x.Committed = max(x.Committed, kafka.Offset(o.At))
			}
		}
	}
	r.keep(func(x risk.GroupPosition) bool { return x.Committed < x.End })
}

// addMembers finds out which partitions near a retention limit are assigned to a member. If a group with members cannot
// be described, its members are assumed to read all its partitions.
func (r *groupCollector) addMembers(ctx context.Context, source lag.Source) {
	names := r.groupsWhere(func(t *risk.Topic, x risk.GroupPosition) bool { return r.withMembers[x.Group] && x.IsNearLimit(t) })
	for piece := range source.LagsInBatches(ctx, names) {
		undescribed := map[string]bool{}
		for _, g := range piece {
			undescribed[g.Group] = g.Err != nil && !g.IsNotFound()
			for _, p := range g.Offsets {
				list := r.all[kafka.TopicPartition{Topic: p.Topic, Partition: kafka.PartitionIndex(p.Partition)}]
				if i := slices.IndexFunc(list, func(x risk.GroupPosition) bool { return x.Group == g.Group }); i >= 0 {
					list[i].HasNoMember = p.Member == ""
				}
			}
		}
		for _, list := range r.all {
			for i := range list {
				list[i].HasNoMember = list[i].HasNoMember && !undescribed[list[i].Group]
			}
		}
	}
}
