package mirrorclient

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/listing"
	"holdfast/internal/protocol/wire"
)

// Groups returns the source's groups with their offsets, and implements mirrorsvc.Source.
func (s *Source) Groups(ctx context.Context, names []string, exact bool) (all mirrorsource.GroupList, _ error) {
	q := kmsg.NewPtrListGroupsRequest()
	q.UnknownTags.Set(wire.UnstartedGroupsTag, []byte{1})
	// Leave time to read the offsets of the listed groups while a broker hangs.
	short, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	listed, err := listing.GroupsBy(short, s.client, q)
	if err != nil {
		return all, failure("ask the source for its groups", err)
	}
	all.Untagged = listed.Untagged
	mayLack := len(names) == 0 || slices.ContainsFunc(names, func(name string) bool { return listed.ByName[name].Group == "" })
	if mayLack && listed.Missing != nil {
		all.Missing = mirrorsource.Errorf(mirrorsource.GroupsUnlisted, "the source has not listed all of its groups: %v", listed.Missing)
	} else if mayLack && listed.Unchecked != nil {
		all.Unchecked = listed.Unchecked.Error()
	}
	if len(names) == 0 {
		names = listed.Names()
	}
	var others, shares []string // The offsets of share groups are read with other requests.
	for _, name := range names {
		if listed.ByName[name].ProtocolType == "share" {
			shares = append(shares, name)
		} else {
			others = append(others, name)
		}
	}
	if len(others) > 0 {
		all.Groups, err = s.consumerGroups(ctx, listed, others, exact)
	}
	if err != nil || len(shares) == 0 {
		return all, err
	}
	sharing, err := s.shareGroups(ctx, shares, exact)
	all.Groups = append(all.Groups, sharing...)
	slices.SortFunc(all.Groups, func(a, b mirrorsource.Group) int { return strings.Compare(a.Name, b.Name) })
	return all, err
}

// listTimeout limits the wait for a list of groups.
const listTimeout = 8 * time.Second

func (s *Source) consumerGroups(ctx context.Context, listed listing.GroupList, names []string, exact bool) ([]mirrorsource.Group, error) {
	groups := map[string]*mirrorsource.Group{}
	q := kmsg.NewPtrOffsetFetchRequest()
	q.RequireStable = exact
	for _, name := range names {
		groups[name] = &mirrorsource.Group{Name: name,
			Error: mirrorsource.Errorf(mirrorsource.Failed, "the source has not told its offsets")}
		q.Groups = append(q.Groups, listing.WithUnstarted(name))
	}
	// Read the members before the offsets. A consumer that commits and leaves in between is then seen as a member,
	// instead of as an empty group with an outdated offset.
	if exact {
		if err := s.countMembers(ctx, listed, groups); err != nil {
			return nil, err
		}
	}
	recreated := map[*mirrorsource.Group]listing.Unstarted{}
	for _, shard := range s.client.RequestSharded(ctx, q) {
		if code, refused := errors.AsType[*kerr.Error](shard.Err); shard.Err != nil && (!refused || code != kerr.GroupAuthorizationFailed) {
			return nil, failure("ask the source for the offsets of groups", shard.Err)
		}
		if answer, ok := shard.Resp.(*kmsg.OffsetFetchResponse); ok {
			for _, g := range answer.Groups {
				if into := groups[g.Group]; into != nil {
					takeCommits(into, g)
					recreated[into] = recreatedTopics(into, &g)
				}
			}
		}
	}
	if err := s.addImpliedOffsets(ctx, recreated); err != nil {
		return nil, err
	}
	var list []mirrorsource.Group
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		list = append(list, *groups[name])
	}
	return list, nil
}

// takeCommits copies a group's offsets from an OffsetFetch response to `into`. It keeps the stable offsets even if
// others are pending in a transaction, because a busy transactional application always has a pending offset.
func takeCommits(into *mirrorsource.Group, g kmsg.OffsetFetchResponseGroup) {
	what := "ask the source for the offsets of group " + g.Group
	if g.ErrorCode != 0 && g.ErrorCode != kerr.GroupIDNotFound.Code {
		into.Error = refusal(what, g.ErrorCode)
		return
	}
	var commits []mirrorsource.Commit
	var pending []string
	for _, t := range g.Topics {
		for _, p := range t.Partitions {
			c := mirrorsource.Commit{Topic: t.Topic, Partition: kafka.PartitionIndex(p.Partition), Offset: kafka.Offset(p.Offset)}
			if p.Metadata != nil {
				c.Metadata = *p.Metadata
			}
			switch {
			case p.ErrorCode == kerr.UnstableOffsetCommit.Code:
				pending = append(pending, t.Topic)
			case p.ErrorCode != 0:
				into.Error = refusal(what, p.ErrorCode)
				return
			case p.Offset >= 0:
				commits = append(commits, c)
			}
		}
	}
	into.Commits, into.Pending, into.Error = commits, slices.Compact(slices.Sorted(slices.Values(pending))), nil
	if len(pending) > 0 {
		into.Error = mirrorsource.Errorf(mirrorsource.Failed, "an open transaction at the source has offsets of it in %s", into.Pending[0])
	}
}

// countMembers sets the member count and subscriptions of the groups. Only classic groups get an exact count. Any
// other group counts as having one member unless its state is Empty or Dead.
func (s *Source) countMembers(ctx context.Context, listed listing.GroupList, groups map[string]*mirrorsource.Group) error {
	const what = "ask the source for the members of groups"
	var newer []string              // non-empty groups that use the consumer protocol (KIP-848)
	streams := map[int32][]string{} // non-empty streams groups, by coordinator
	for name, into := range groups {
		g := listed.ByName[name]
		if slices.Contains([]string{"", "Empty", "Dead"}, g.GroupState) {
			continue
		}
		into.Members = 1
		if strings.EqualFold(g.GroupType, "consumer") {
			newer = append(newer, name)
		} else if strings.EqualFold(g.GroupType, "streams") {
			streams[g.Coordinator] = append(streams[g.Coordinator], name)
		}
	}
	slices.Sort(newer)
	q := kmsg.NewPtrDescribeGroupsRequest()
	q.Groups = slices.Sorted(maps.Keys(groups))
	for _, shard := range s.client.RequestSharded(ctx, q) {
		if shard.Err != nil {
			asked := shard.Req.(*kmsg.DescribeGroupsRequest).Groups
			return failure(what+" such as "+strings.Join(asked[:min(3, len(asked))], ", "), shard.Err)
		}
		for _, g := range shard.Resp.(*kmsg.DescribeGroupsResponse).Groups {
			if g.ErrorCode != 0 && g.ErrorCode != kerr.GroupIDNotFound.Code {
				return refusal(what+" such as "+g.Group, g.ErrorCode)
			}
			if into := groups[g.Group]; into != nil {
				into.Members, into.Subscribed = max(into.Members, len(g.Members)), subscribedBy(&g)
			}
		}
	}
	s.findSubscriptions(ctx, groups, newer)
	for _, coordinator := range slices.Sorted(maps.Keys(streams)) {
		s.findSourceTopics(ctx, groups, coordinator, slices.Sorted(slices.Values(streams[coordinator])))
	}
	return nil
}

// subscribedBy returns the topics that the members of a classic group subscribe to. It returns nil unless every
// member reports its topics, and during a rebalance no member does.
func subscribedBy(g *kmsg.DescribeGroupsResponseGroup) (topics []string) {
	for _, m := range g.Members {
		var told kmsg.ConsumerMemberMetadata
		if g.ProtocolType != "consumer" || told.ReadFrom(m.ProtocolMetadata) != nil || len(told.Topics) == 0 {
			return nil
		}
		topics = append(topics, told.Topics...)
	}
	return slices.Compact(slices.Sorted(slices.Values(topics)))
}

// findSubscriptions sets the subscribed topics of groups that use the consumer protocol (KIP-848). A group that
// cannot be described gets no subscriptions, and therefore counts as reading every topic in which it has offsets.
func (s *Source) findSubscriptions(ctx context.Context, groups map[string]*mirrorsource.Group, names []string) {
	if len(names) == 0 {
		return
	}
	q := kmsg.NewPtrConsumerGroupDescribeRequest()
	q.Groups = names
	for _, shard := range s.client.RequestSharded(ctx, q) {
		answer, ok := shard.Resp.(*kmsg.ConsumerGroupDescribeResponse)
		for i := 0; ok && i < len(answer.Groups); i++ {
			if g := &answer.Groups[i]; g.ErrorCode == 0 && groups[g.Group] != nil {
				groups[g.Group].Subscribed = topicsOf(g.Members)
			}
		}
	}
}

// findSourceTopics is findSubscriptions for the streams groups of one coordinator, which Kafka describes only in
// StreamsGroupDescribe. They subscribe to the source topics and repartition topics of their topologies.
func (s *Source) findSourceTopics(ctx context.Context, groups map[string]*mirrorsource.Group, coordinator int32, names []string) {
	answer, err := (&kmsg.StreamsGroupDescribeRequest{Groups: names}).RequestWith(ctx, s.client.Broker(int(coordinator)))
	for i := 0; err == nil && i < len(answer.Groups); i++ {
		g := &answer.Groups[i]
		if g.ErrorCode != 0 || g.Topology == nil || groups[g.Group] == nil {
			continue
		}
		topics := groups[g.Group].Subscribed
		for _, part := range g.Topology.Subtopologies {
			topics = append(topics, part.SourceTopics...)
			for _, t := range part.RepartitionSourceTopics {
				topics = append(topics, t.Topic)
			}
		}
		groups[g.Group].Subscribed = slices.Compact(slices.Sorted(slices.Values(topics)))
	}
}

func topicsOf(members []kmsg.ConsumerGroupDescribeResponseGroupMember) (topics []string) {
	for _, m := range members {
		if len(m.SubscribedTopics) == 0 || m.SubscribedTopicRegex != nil && *m.SubscribedTopicRegex != "" {
			return nil
		}
		topics = append(topics, m.SubscribedTopics...)
	}
	return slices.Compact(slices.Sorted(slices.Values(topics)))
}
