package remote

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
)

// Groups implements mirror.Source. It fails if a broker does not tell its groups: they would be left behind in silence.
func (s *Source) Groups(ctx context.Context, names []string, exact bool) ([]source.Group, error) {
	others, shares, err := s.listGroups(ctx)
	if len(names) > 0 {
		shares = slices.DeleteFunc(shares, func(name string) bool { return !slices.Contains(names, name) })
		others = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(shares, name) })
	}
	var groups []source.Group
	if err == nil && len(others) > 0 {
		groups, err = s.consumerGroups(ctx, others, exact)
	}
	if err != nil || len(shares) == 0 {
		return groups, err
	}
	sharing, err := s.shareGroups(ctx, shares, exact)
	groups = append(groups, sharing...)
	slices.SortFunc(groups, func(a, b source.Group) int { return strings.Compare(a.Name, b.Name) })
	return groups, err
}

func (s *Source) consumerGroups(ctx context.Context, names []string, exact bool) ([]source.Group, error) {
	groups := map[string]*source.Group{}
	q := kmsg.NewPtrOffsetFetchRequest()
	q.RequireStable = exact
	for _, name := range names {
		groups[name] = &source.Group{Name: name, Error: source.Errorf(source.Failed, "the source has not told its offsets")}
		g := kmsg.NewOffsetFetchRequestGroup()
		g.Group = name
		q.Groups = append(q.Groups, g)
	}
	// Members first: who commits and leaves in between is then seen as a member, and not with an older offset.
	if exact {
		if err := s.countMembers(ctx, groups); err != nil {
			return nil, err
		}
	}
	for _, shard := range s.client.RequestSharded(ctx, q) {
		if code, refused := errors.AsType[*kerr.Error](shard.Err); shard.Err != nil && (!refused || code != kerr.GroupAuthorizationFailed) {
			return nil, failure("ask the source for the offsets of groups", shard.Err)
		}
		if answer, ok := shard.Resp.(*kmsg.OffsetFetchResponse); ok {
			for _, g := range answer.Groups {
				if into := groups[g.Group]; into != nil {
					into.Commits, into.Error = commitsOf(g)
				}
			}
		}
	}
	var list []source.Group
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		list = append(list, *groups[name])
	}
	return list, nil
}

func commitsOf(g kmsg.OffsetFetchResponseGroup) (commits []source.Commit, _ *source.Error) {
	what := "ask the source for the offsets of group " + g.Group
	if g.ErrorCode != 0 && g.ErrorCode != kerr.GroupIDNotFound.Code {
		return nil, refusal(what, g.ErrorCode)
	}
	for _, t := range g.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 {
				return nil, refusal(what, p.ErrorCode)
			}
			c := source.Commit{Topic: t.Topic, Partition: kafka.PartitionIndex(p.Partition), Offset: kafka.Offset(p.Offset)}
			if p.Metadata != nil {
				c.Metadata = *p.Metadata
			}
			if p.Offset >= 0 {
				commits = append(commits, c)
			}
		}
	}
	return commits, nil
}

// listGroups names share groups apart: other requests tell their offsets.
func (s *Source) listGroups(ctx context.Context) (names, shares []string, _ error) {
	const what = "ask the source for its groups"
	for _, shard := range s.client.RequestSharded(ctx, kmsg.NewPtrListGroupsRequest()) {
		if shard.Err != nil {
			return nil, nil, failure(what, shard.Err)
		}
		answer := shard.Resp.(*kmsg.ListGroupsResponse)
		if err := refusal(what, answer.ErrorCode); err != nil {
			return nil, nil, err
		}
		for _, g := range answer.Groups {
			if g.ProtocolType == "share" {
				shares = append(shares, g.Group)
			} else {
				names = append(names, g.Group)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names), shares, nil
}

// countMembers knows classic groups by their members, and the other kinds by their state: one member stands for any number.
func (s *Source) countMembers(ctx context.Context, groups map[string]*source.Group) error {
	const what = "ask the source for the members of groups"
	for _, shard := range s.client.RequestSharded(ctx, kmsg.NewPtrListGroupsRequest()) {
		if shard.Err != nil {
			return failure(what, shard.Err)
		}
		answer := shard.Resp.(*kmsg.ListGroupsResponse)
		if err := refusal(what, answer.ErrorCode); err != nil {
			return err
		}
		for _, g := range answer.Groups {
			if into := groups[g.Group]; into != nil && !slices.Contains([]string{"", "Empty", "Dead"}, g.GroupState) {
				into.Members = 1
			}
		}
	}
	q := kmsg.NewPtrDescribeGroupsRequest()
	q.Groups = slices.Sorted(maps.Keys(groups))
	for _, shard := range s.client.RequestSharded(ctx, q) {
		if shard.Err != nil {
			return failure(what, shard.Err)
		}
		for _, g := range shard.Resp.(*kmsg.DescribeGroupsResponse).Groups {
			if g.ErrorCode != 0 && g.ErrorCode != kerr.GroupIDNotFound.Code {
				return refusal(what, g.ErrorCode)
			}
			if into := groups[g.Group]; into != nil {
				into.Members = max(into.Members, len(g.Members))
			}
		}
	}
	return nil
}
