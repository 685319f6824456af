package shares_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (s *stage) described(group string) kmsg.ShareGroupDescribeResponseGroup {
	return ask[*kmsg.ShareGroupDescribeResponse](s.conn, &kmsg.ShareGroupDescribeRequest{Version: 1, GroupIDs: []string{group}}).Groups[0]
}

func (s *stage) describe(group string) string {
	g := s.described(group)
	if g.ErrorCode != 0 {
		return code(g.ErrorCode)
	}
	var members []string
	for _, m := range g.Members {
		var assigned []string
		for _, t := range m.Assignment.TopicPartitions {
			assigned = append(assigned, fmt.Sprint(t.Topic, slices.Sorted(slices.Values(t.Partitions))))
		}
		slices.Sort(assigned)
		slices.Sort(m.SubscribedTopicNames)
		members = append(members, fmt.Sprintf("%s of %s wants %v has %v", m.MemberID, m.ClientID, m.SubscribedTopicNames, assigned))
	}
	slices.Sort(members)
	return fmt.Sprintf("%s by %q: %s", g.GroupState, g.Assignor, list(members))
}

// offsets returns the share group's start offset and lag for the partitions, or for all its partitions if topic is
// empty.
func (s *stage) offsets(group, topic string, partitions ...int32) string {
	q := &kmsg.DescribeShareGroupOffsetsRequest{Version: 1, Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}}}
	if topic != "" {
		q.Groups[0].Topics = []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: topic, Partitions: partitions}}
	}
	g := ask[*kmsg.DescribeShareGroupOffsetsResponse](s.conn, q).Groups[0]
	if g.ErrorCode != 0 {
		return "all: " + code(g.ErrorCode)
	}
	var parts []string
	for _, t := range g.Topics {
		for _, p := range t.Partitions {
			text := fmt.Sprintf("start %d lag %d", p.StartOffset, p.Lag)
			if p.ErrorCode != 0 {
				text = code(p.ErrorCode)
			}
			parts = append(parts, ofPartition(p.Partition, text))
		}
	}
	slices.Sort(parts)
	return list(parts)
}

// lag returns the lag of partition 0 without the start offset, because Kafka reports the start offset from before
// its last state write.
func (s *stage) lag() string {
	stands := s.startAndLag()
	return stands[max(strings.Index(stands, "lag"), 0):]
}

// startAndLag returns the share group's start offset and lag in partition 0.
func (s *stage) startAndLag() string {
	settle()
	return s.offsets(s.name, s.name, 0)
}

func (s *stage) reset(group, topic string, partition int32, offset int64) string {
	r := ask[*kmsg.AlterShareGroupOffsetsResponse](s.conn, &kmsg.AlterShareGroupOffsetsRequest{GroupID: group,
		Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: topic,
			Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{Partition: partition, StartOffset: offset}}}}})
	if r.ErrorCode != 0 {
		return "all: " + code(r.ErrorCode)
	}
	var parts []string
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			parts = append(parts, code(p.ErrorCode))
		}
	}
	return list(parts)
}

func (s *stage) deleteOffsets(group string, topics ...string) string {
	q := &kmsg.DeleteShareGroupOffsetsRequest{GroupID: group}
	for _, t := range topics {
		q.Topics = append(q.Topics, kmsg.DeleteShareGroupOffsetsRequestTopic{Topic: t})
	}
	r := ask[*kmsg.DeleteShareGroupOffsetsResponse](s.conn, q)
	if r.ErrorCode != 0 {
		return "all: " + code(r.ErrorCode)
	}
	var parts []string
	for _, t := range r.Topics {
		parts = append(parts, code(t.ErrorCode))
	}
	return list(parts)
}

func (s *stage) deleteGroup() string {
	r := ask[*kmsg.DeleteGroupsResponse](s.conn, &kmsg.DeleteGroupsRequest{Version: 2, Groups: []string{s.name}})
	return code(r.Groups[0].ErrorCode)
}

// listed returns the ListGroups entry of the scenario's group, or "nothing".
func (s *stage) listed(q kmsg.ListGroupsRequest) string {
	for _, g := range ask[*kmsg.ListGroupsResponse](s.conn, &q).Groups {
		if g.Group == s.name {
			return fmt.Sprintf("protocol %q, state %q, type %q", g.ProtocolType, g.GroupState, g.GroupType)
		}
	}
	return "nothing"
}

func (s *stage) commit() string {
	return code(ask[*kmsg.OffsetCommitResponse](s.conn, &kmsg.OffsetCommitRequest{Version: 9, Group: s.name, Generation: -1,
		Topics: []kmsg.OffsetCommitRequestTopic{{Topic: s.name, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{LeaderEpoch: -1}}}},
	}).Topics[0].Partitions[0].ErrorCode)
}

// asOtherKinds sends the requests of classic and consumer groups with the share group's name, and records the
// responses.
func (s *stage) asOtherKinds(when string) {
	s.note(when+", OffsetCommit", s.commit())
	fetched := ask[*kmsg.OffsetFetchResponse](s.conn, &kmsg.OffsetFetchRequest{Version: 8,
		Groups: []kmsg.OffsetFetchRequestGroup{{Group: s.name}}}).Groups[0]
	s.note(when+", OffsetFetch", fmt.Sprintf("%s, %d topics", code(fetched.ErrorCode), len(fetched.Topics)))
	s.note(when+", OffsetDelete", code(ask[*kmsg.OffsetDeleteResponse](s.conn, &kmsg.OffsetDeleteRequest{Group: s.name,
		Topics: []kmsg.OffsetDeleteRequestTopic{{Topic: s.name, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}}}}}).ErrorCode))
	s.note(when+", JoinGroup", code(ask[*kmsg.JoinGroupResponse](s.conn, &kmsg.JoinGroupRequest{Version: 9, Group: s.name,
		SessionTimeoutMillis: 10_000, RebalanceTimeoutMillis: 10_000, ProtocolType: "consumer",
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range"}}}).ErrorCode))
	s.note(when+", SyncGroup", code(ask[*kmsg.SyncGroupResponse](s.conn,
		&kmsg.SyncGroupRequest{Version: 3, Group: s.name, Generation: 1, MemberID: "m"}).ErrorCode))
	s.note(when+", Heartbeat", code(ask[*kmsg.HeartbeatResponse](s.conn,
		&kmsg.HeartbeatRequest{Version: 4, Group: s.name, Generation: 1, MemberID: "m"}).ErrorCode))
	s.note(when+", LeaveGroup", code(ask[*kmsg.LeaveGroupResponse](s.conn,
		&kmsg.LeaveGroupRequest{Version: 2, Group: s.name, MemberID: "m"}).ErrorCode))
	s.note(when+", ConsumerGroupHeartbeat", s.consumerHeartbeat(0))
	s.note(when+", ConsumerGroupDescribe", code(ask[*kmsg.ConsumerGroupDescribeResponse](s.conn,
		&kmsg.ConsumerGroupDescribeRequest{Groups: []string{s.name}}).Groups[0].ErrorCode))
	for _, version := range []int16{5, 6} {
		g := ask[*kmsg.DescribeGroupsResponse](s.conn, &kmsg.DescribeGroupsRequest{Version: version, Groups: []string{s.name}}).Groups[0]
		s.note(fmt.Sprint(when, ", DescribeGroups ", version), code(g.ErrorCode)+", "+g.State)
	}
}

func (s *stage) consumerHeartbeat(epoch int32) string {
	return code(ask[*kmsg.ConsumerGroupHeartbeatResponse](s.conn, &kmsg.ConsumerGroupHeartbeatRequest{Version: 1, Group: s.name,
		MemberID: "consumer", MemberEpoch: epoch, RebalanceTimeoutMillis: 10_000, SubscribedTopicNames: []string{s.name},
		Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{}}).ErrorCode)
}

// asShareGroup sends the share group requests with the scenario's group name, and records the responses.
func (s *stage) asShareGroup(when string) {
	s.note(when+", ShareGroupDescribe", s.describe(s.name))
	s.note(when+", offsets", s.offsets(s.name, s.name, 0))
	s.note(when+", all offsets", s.offsets(s.name, ""))
	s.note(when+", delete offsets", s.deleteOffsets(s.name, s.name))
	s.note(when+", reset", s.reset(s.name, s.name, 0, 0))
	m := s.member("a")
	s.note(when+", join", m.heartbeat(0, s.name))
	s.note(when+", fetch", m.fetch())
}

// letters returns the first n records of a dead letter topic as text, with their headers sorted by key.
func (s *stage) letters(topic string, n int) (texts []string) {
	cl := s.newClient(kgo.ConsumeTopics(topic), kgo.FetchMaxWait(500*time.Millisecond))
	ctx, cancel := context.WithTimeout(s.t.Context(), 10*time.Second)
	defer cancel()
	for len(texts) < n && ctx.Err() == nil {
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			var headers []string
			for _, h := range r.Headers {
				// Only Holdfast writes these headers.
				if slices.Contains([]string{"__dlq.errors.topic.id", "__dlq.errors.timestamp", "__dlq.errors.transactional"}, h.Key) {
					continue
				}
				headers = append(headers, fmt.Sprintf("%s=%s", strings.TrimPrefix(h.Key, "__dlq.errors"), h.Value))
			}
			slices.Sort(headers)
			texts = append(texts, fmt.Sprintf("%q %q %s", r.Key, r.Value, list(headers)))
		})
	}
	return texts
}
