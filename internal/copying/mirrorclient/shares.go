package mirrorclient

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// shareGroups returns the named share groups with their members and start offsets. The members are read first. If
// that fails and exact is true, the call fails. If exact is false, each group carries the error instead.
func (s *Source) shareGroups(ctx context.Context, names []string, exact bool) (list []mirrorsource.Group, _ error) {
	groups := map[string]*mirrorsource.Group{}
	q := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	for _, name := range names {
		groups[name] = &mirrorsource.Group{Name: name,
			Error: mirrorsource.Errorf(mirrorsource.Failed, "the source has not told its start offsets")}
		q.Groups = append(q.Groups, kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: name})
	}
	untold := s.findShareMembers(ctx, groups)
	if exact && untold != nil {
		return nil, untold
	}
	// A group without a response keeps its initial error. Kafka 4.0 does not support this request.
	for _, shard := range s.client.RequestSharded(ctx, q) {
		// Decode the response again, because franz-go does not know Holdfast's tagged field for subscriptions.
		var answer wire.DescribeShareGroupOffsetsResponse
		if shard.Resp == nil || answer.Decode(shard.Resp.AppendTo(nil), shard.Resp.GetVersion()) != nil {
			continue
		}
		for i := range answer.Groups {
			if told, into := &answer.Groups[i], groups[answer.Groups[i].GroupID]; into != nil {
				into.Commits, into.Error = startsOf(told)
				into.ShareTopics, into.Backlogs = shareTopicsOf(told, into.ShareMemberTopics), backlogsOf(told)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		groups[name].Error = cmp.Or(groups[name].Error, mirrorsource.ErrorOf(untold))
		list = append(list, *groups[name])
	}
	return list, nil
}

// shareTopicsOf returns all topics that a share group is known to read, sorted. The members' subscriptions
// (ofMembers) are needed because Kafka reports no other topic in which the group has no start offset yet.
func shareTopicsOf(g *wire.DescribeShareGroupOffsetsResponseGroup, ofMembers []string) []string {
	names := slices.Concat(g.Subscriptions, ofMembers)
	for _, t := range g.Topics {
		names = append(names, t.Topic)
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

func backlogsOf(g *wire.DescribeShareGroupOffsetsResponseGroup) (list []mirrorsource.Backlog) {
	for _, t := range g.Topics {
		for _, p := range t.Partitions {
			if p.StartOffset >= 0 && p.Lag > 0 {
				list = append(list, mirrorsource.Backlog{Topic: t.Topic, Partition: kafka.PartitionIndex(p.Partition), Records: p.Lag})
			}
		}
	}
	return list
}

func startsOf(g *wire.DescribeShareGroupOffsetsResponseGroup) (commits []mirrorsource.Commit, _ *mirrorsource.Error) {
	what := "ask the source for the start offsets of share group " + g.GroupID
	if g.ErrorCode != 0 && g.ErrorCode != kerr.GroupIDNotFound.Code {
		return nil, refusal(what, g.ErrorCode)
	}
	for _, t := range g.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 {
				return nil, refusal(what, p.ErrorCode)
			}
			if p.StartOffset >= 0 {
				commits = append(commits, mirrorsource.Commit{Topic: t.Topic, Partition: kafka.PartitionIndex(p.Partition),
					Offset: kafka.Offset(p.StartOffset), Share: true})
			}
		}
	}
	return commits, nil
}

// findShareMembers sets the member count of each share group and the topics that its members subscribe to. A group
// that the link's user may not describe counts as having a member.
func (s *Source) findShareMembers(ctx context.Context, groups map[string]*mirrorsource.Group) error {
	q := kmsg.NewPtrShareGroupDescribeRequest()
	q.GroupIDs = slices.Sorted(maps.Keys(groups))
	for _, g := range groups {
		g.Members = 1
	}
	for _, shard := range s.client.RequestSharded(ctx, q) {
		if shard.Err != nil && !errors.Is(shard.Err, kerr.GroupAuthorizationFailed) {
			return failure("ask the source for its share groups", shard.Err)
		}
		answer, ok := shard.Resp.(*kmsg.ShareGroupDescribeResponse)
		for i := 0; ok && i < len(answer.Groups); i++ {
			g := &answer.Groups[i]
			into := groups[g.GroupID]
			if into == nil || g.ErrorCode != 0 && g.ErrorCode != kerr.GroupIDNotFound.Code {
				continue
			}
			for _, m := range g.Members {
				into.ShareMemberTopics = append(into.ShareMemberTopics, m.SubscribedTopicNames...)
			}
			into.Members, into.ShareMemberTopics = len(g.Members), slices.Compact(slices.Sorted(slices.Values(into.ShareMemberTopics)))
		}
	}
	return nil
}
