package remote

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
)

// shareGroups has the start offsets of share groups. With exact it has their members too, who are asked for first.
func (s *Source) shareGroups(ctx context.Context, names []string, exact bool) (list []source.Group, _ error) {
	groups := map[string]*source.Group{}
	q := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	for _, name := range names {
		groups[name] = &source.Group{Name: name, Error: source.Errorf(source.Failed, "the source has not told its start offsets")}
		q.Groups = append(q.Groups, kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: name})
	}
	if exact {
		if err := s.findWorkers(ctx, groups); err != nil {
			return nil, err
		}
	}
	for _, shard := range s.client.RequestSharded(ctx, q) { // a group without an answer keeps its error: Kafka 4.0 lacks the request
		answer, ok := shard.Resp.(*kmsg.DescribeShareGroupOffsetsResponse)
		for i := 0; ok && i < len(answer.Groups); i++ {
			if into := groups[answer.Groups[i].GroupID]; into != nil {
				into.Commits, into.Error = startsOf(&answer.Groups[i])
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		list = append(list, *groups[name])
	}
	return list, nil
}

func startsOf(g *kmsg.DescribeShareGroupOffsetsResponseGroup) (commits []source.Commit, _ *source.Error) {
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
				commits = append(commits, source.Commit{Topic: t.Topic, Partition: kafka.PartitionIndex(p.Partition),
					Offset: kafka.Offset(p.StartOffset), Share: true})
			}
		}
	}
	return commits, nil
}

// findWorkers counts the members of share groups, and notes the topics that they read. A group that the link's user may not
// describe counts as running.
func (s *Source) findWorkers(ctx context.Context, groups map[string]*source.Group) error {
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
				into.Shares = append(into.Shares, m.SubscribedTopicNames...)
			}
			into.Members, into.Shares = len(g.Members), slices.Compact(slices.Sorted(slices.Values(into.Shares)))
		}
	}
	return nil
}
