package remote

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/copying/source"
)

// shareGroups returns those of these share groups that have members, with the topics that they read.
func (s *Source) shareGroups(ctx context.Context, names []string) (groups []source.Group, _ error) {
	const what = "ask the source for its share groups"
	if len(names) == 0 {
		return nil, nil
	}
	q := kmsg.NewPtrShareGroupDescribeRequest()
	q.GroupIDs = names
	for _, shard := range s.client.RequestSharded(ctx, q) {
		if shard.Err != nil {
			return nil, failure(what, shard.Err)
		}
		for _, g := range shard.Resp.(*kmsg.ShareGroupDescribeResponse).Groups {
			var topics []string
			for _, m := range g.Members {
				topics = append(topics, m.SubscribedTopicNames...)
			}
			if slices.Sort(topics); len(topics) > 0 || g.ErrorCode != 0 {
				groups = append(groups, source.Group{Name: g.GroupID, Members: len(g.Members), Shares: slices.Compact(topics),
					Error: refusal(what, g.ErrorCode)})
			}
		}
	}
	return groups, nil
}
