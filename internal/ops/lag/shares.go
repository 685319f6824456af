package lag

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops/sharesettings"
	"holdfast/internal/protocol/wire"
)

var errUnmeasured = errors.New("its leader has not answered")

// findShares looks up the groups in the list that were not found as consumer groups. It replaces those that are
// share groups with their share group description and lag.
func (s Source) findShares(ctx context.Context, list []Group) {
	found := s.describeShares(ctx, list)
	if len(found) == 0 {
		return
	}
	offsets := s.fetchShareOffsets(ctx, found)
	asOf := s.Conn.Clock.Now()
	topics := s.newTopicSelection(len(found))
	for _, g := range found {
		for _, t := range offsets[g.Group].Topics {
			topics.chosen[t.Topic] = true
		}
		topics.addNamed(ctx, g.subscribedTopics)
	}
	m := s.fetchLogOffsets(ctx, topics.sorted())
	for _, g := range found {
		if g.Err == nil {
			g.applyShareOffsets(offsets[g.Group].Topics, m, asOf)
		}
	}
}

// subscribedTopics iterates over the topics that the members of a share group subscribe to. A topic may appear many
// times.
func (g *Group) subscribedTopics(yield func(string) bool) {
	for _, m := range g.Members {
		for _, topic := range m.Topics {
			if !yield(topic) {
				return
			}
		}
	}
}

// describeShares sends ShareGroupDescribe for the groups that were not found as consumer groups, and returns those
// that are share groups. A group whose lookup fails gets Err set.
func (s Source) describeShares(ctx context.Context, list []Group) (found []*Group) {
	q, open := kmsg.NewPtrShareGroupDescribeRequest(), map[string][]*Group{}
	for i := range list {
		if g := &list[i]; g.IsNotFound() {
			open[g.Group] = append(open[g.Group], g) // The list may contain the same name twice.
		}
	}
	if q.GroupIDs = slices.Sorted(maps.Keys(open)); len(open) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	var failed error
	for _, shard := range s.Conn.Client.RequestSharded(ctx, q) {
		answer, ok := shard.Resp.(*kmsg.ShareGroupDescribeResponse)
		if !ok || shard.Err != nil {
			failed = cmp.Or(failed, shard.Err)
			continue
		}
		for _, d := range answer.Groups {
			for _, g := range open[d.GroupID] {
				switch err := kerr.ErrorForCode(d.ErrorCode); {
				case err == nil:
					*g = shareGroupOf(d, shard.Meta.NodeID)
					found = append(found, g)
				case !sharesettings.IsAbsent(err):
					*g = failedGroup(g.Group, err)
				}
			}
			delete(open, d.GroupID)
		}
	}
	if sharesettings.IsUnsupported(failed) {
		return found
	}
	for _, g := range slices.Concat(slices.Collect(maps.Values(open))...) {
		*g = failedGroup(g.Group, explainTimeout(cmp.Or(failed, errNoAnswer)))
	}
	return found
}

// stringBytes is the size of a Go string header.
const stringBytes = 16

func shareGroupOf(d kmsg.ShareGroupDescribeResponseGroup, coordinator int32) Group {
	g := Group{Group: d.GroupID, State: d.GroupState, Type: Share, Protocol: Share, Epoch: d.GroupEpoch, Assignor: d.Assignor,
		Coordinator: coordinator, Members: []Member{}, Offsets: []PartitionLag{}}
	for _, m := range d.Members {
		row := Member{Member: m.MemberID, Client: m.ClientID, Host: m.ClientHost, Topics: m.SubscribedTopicNames}
		for _, topic := range row.Topics {
			g.payloadBytes += len(topic) + stringBytes
		}
		for _, t := range m.Assignment.TopicPartitions {
			row.Partitions += len(t.Partitions)
		}
		g.Members = append(g.Members, row)
	}
	slices.SortFunc(g.Members, func(x, y Member) int { return strings.Compare(x.Member, y.Member) })
	return g
}

// fetchShareOffsets requests the start offsets and record counts of all partitions of the share groups from their
// coordinators. A group whose request fails gets Err set.
func (s Source) fetchShareOffsets(ctx context.Context, groups []*Group) map[string]wire.DescribeShareGroupOffsetsResponseGroup {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	q, offsets := kmsg.NewPtrDescribeShareGroupOffsetsRequest(), map[string]wire.DescribeShareGroupOffsetsResponseGroup{}
	for _, g := range groups {
		q.Groups = append(q.Groups, kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: g.Group})
	}
	var failed error
	for _, shard := range s.Conn.Client.RequestSharded(ctx, q) {
		var answer wire.DescribeShareGroupOffsetsResponse
		err := shard.Err
		if err == nil {
			// Decode the response again, because the client does not know Holdfast's tagged field.
			err = answer.Decode(shard.Resp.AppendTo(nil), shard.Resp.GetVersion())
		}
		if err != nil {
			failed = cmp.Or(failed, err)
			continue
		}
		for _, g := range answer.Groups {
			offsets[g.GroupID] = g
		}
	}
	for _, g := range groups {
		answer, answered := offsets[g.Group]
		err := kerr.ErrorForCode(answer.ErrorCode)
		if !answered {
			err = explainTimeout(cmp.Or(failed, errNoAnswer))
		}
		if err != nil {
			*g = failedGroup(g.Group, err)
			g.Type = Share
		}
	}
	return offsets
}

// applyShareOffsets fills g.Offsets with every partition that the share group's coordinator reports or that a
// member subscribes to, and computes the totals.
func (g *Group) applyShareOffsets(topics []wire.DescribeShareGroupOffsetsResponseGroupTopic, m *logOffsets, asOf time.Time) {
	all := map[TopicPartition]PartitionLag{}
	for _, member := range g.Members {
		for _, topic := range member.Topics {
			for number := range m.ends[topic] {
				if _, has := all[TopicPartition{topic, number}]; !has {
					all[TopicPartition{topic, number}] = m.withoutCommit(TopicPartition{topic, number})
				}
			}
		}
	}
	for _, t := range topics {
		for _, reported := range t.Partitions {
			p := m.withoutCommit(TopicPartition{t.Topic, reported.Partition})
			p.route, p.asOf = m.routes[p.TopicPartition], asOf // FindAges needs both if the leader reports no age, as in Kafka.
			p.applyShareStats(g.Group, reported, asOf)
			all[p.TopicPartition] = p
		}
	}
	g.Offsets = slices.AppendSeq(g.Offsets, maps.Values(all))
	slices.SortFunc(g.Offsets, byPartition)
	g.sumUp()
}

// withoutCommit returns a PartitionLag that has only the partition's log offsets, as for a group without a
// committed offset or share state.
func (m *logOffsets) withoutCommit(at TopicPartition) PartitionLag {
	p := PartitionLag{TopicPartition: at, Committed: -1, Lag: Unknown, StableLag: Unknown, BehindMs: Unknown, Start: Unknown, End: Unknown,
		Stable: Unknown}
	if o, ok := m.starts.Lookup(at.Topic, at.Partition); ok && o.Err == nil {
		p.Start = o.Offset
	}
	if o, ok := m.ends.Lookup(at.Topic, at.Partition); ok && o.Err == nil {
		p.End = o.Offset
	}
	if o, ok := m.stables.Lookup(at.Topic, at.Partition); ok && o.Err == nil && p.End >= 0 {
		p.Stable = min(o.Offset, p.End) // The last stable offset was fetched after the end offset, so it may be greater.
	}
	return p
}

func (p *PartitionLag) applyShareStats(group string, reported wire.DescribeShareGroupOffsetsResponseGroupTopicPartition, asOf time.Time) {
	err, f := kerr.ErrorForCode(reported.ErrorCode), reported.Queue
	if wire.QueueProblem(f.Trouble) != wire.NoProblem {
		p.Stuck = new(healthcheck.DescribeStuck(wire.QueueProblem(f.Trouble), group, f.Why))
	}
	switch {
	case err != nil:
		p.Queue, p.Error, p.isHidden = unknownShareStats(), err.Error(), IsDenied(err)
	case reported.StartOffset < 0:
	case f.Known:
		p.Committed, p.Lag = f.Start, f.Lag()
		p.End = max(p.End, f.End)
		p.Queue = &ShareStats{Waiting: f.Waiting, InFlight: f.InFlight, Archiving: f.Archiving, Accepted: f.Accepted,
			DeadLetters: f.DeadLetters, GivenUp: f.GivenUp, Expired: f.Expired}
		p.Queue.Bounds = Bounds{WaitingAtMost: f.Waiting > 0 && !f.IsWaitingExact, ExpiredAtMost: f.Expired > 0 && !f.IsExpiredExact}
		p.Queue.Attempts = Attempts{Paused: f.Paused, ExpiredLocks: f.ExpiredLocks, Redeliveries: f.Redeliveries}
		if f.Oldest >= 0 {
			p.BehindMs = max(0, asOf.UnixMilli()-f.Oldest)
		}
	case reported.Lag >= 0: // Apache Kafka reports only the start offset and the lag.
		p.Committed, p.Lag, p.Queue = reported.StartOffset, reported.Lag, unknownShareStats()
	default:
		p.Committed, p.Queue, p.Error = reported.StartOffset, unknownShareStats(), errUnmeasured.Error()
	}
}

// findSettings fetches the settings of the share groups in the list, and returns the lookups that failed.
func (s Source) findSettings(ctx context.Context, list []Group) (gaps []FailedLookup) {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	names := Names(slices.DeleteFunc(slices.Clone(list), func(g Group) bool { return !g.IsShare() }))
	all := sharesettings.SettingsOf(ctx, s.Conn.Client, names...)
	for i := range list {
		switch settings, asked := all[list[i].Group]; {
		case !asked:
		case settings.Err == nil:
			list[i].Settings = &settings
		case !IsDenied(settings.Err):
			gaps = append(gaps, FailedLookup{What: LookupSettings, Group: list[i].Group, Err: explainTimeout(settings.Err)})
		}
	}
	return gaps
}
