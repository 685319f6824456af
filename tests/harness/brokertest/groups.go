package brokertest

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
)

// Coordinator waits until a running broker coordinates the group, and returns it.
func (f *Cluster) Coordinator(c *kgo.Client, group string) *Broker {
	f.T.Helper()
	for range 400 {
		q := kmsg.NewPtrFindCoordinatorRequest()
		q.CoordinatorKey, q.CoordinatorKeys = group, []string{group}
		if p, err := q.RequestWith(context.Background(), c); err == nil && len(p.Coordinators) == 1 && p.Coordinators[0].ErrorCode == 0 {
			if b := f.Brokers[p.Coordinators[0].NodeID-1]; b.Node != nil {
				return b
			}
		}
		<-time.After(50 * time.Millisecond)
	}
	f.T.Fatalf("group %s has no coordinator", group)
	return nil
}

// CommitOffset commits an offset of the topic's partition 0, and retries until the group has a coordinator.
func (f *Cluster) CommitOffset(c *kgo.Client, group, topic string, at int64) {
	f.T.Helper()
	for range 2000 {
		var o kadm.Offsets
		o.AddOffset(topic, 0, at, -1)
		if got, err := kadm.NewClient(c).CommitOffsets(context.Background(), group, o); err == nil && got.Error() == nil {
			return
		}
		<-time.After(20 * time.Millisecond)
	}
	f.T.Fatalf("offset %d is not committed", at)
}

// Committed returns a group's committed offset in the topic's partition 0.
func (f *Cluster) Committed(group, topic string) int64 {
	f.T.Helper()
	c := f.Client() // one that knows no coordinator yet
	defer c.Close()
	var last error
	for range 400 {
		got, err := kadm.NewClient(c).FetchOffsets(context.Background(), group)
		if last = err; err == nil {
			o, _ := got.Lookup(topic, 0)
			if o.Err == nil {
				return o.At
			}
			last = o.Err
		}
		<-time.After(50 * time.Millisecond)
	}
	f.T.Fatalf("the offsets of group %s cannot be fetched: %v", group, last)
	return 0
}

// CommitOrders commits a group's offset in orders-0.
func CommitOrders(t *testing.T, c *kgo.Client, group string, at int64) {
	t.Helper()
	offsets := kadm.Offsets{}
	offsets.AddOffset("orders", 0, at, -1)
	if err := kadm.NewClient(c).CommitAllOffsets(context.Background(), group, offsets); err != nil {
		t.Fatalf("commit: %v", err)
	}
}

// OrdersOffset returns an offset of orders-0 in the form that kadm takes.
func OrdersOffset(offset int64) kadm.Offsets {
	offsets := kadm.Offsets{}
	offsets.AddOffset("orders", 0, offset, -1)
	return offsets
}

// JoinRequest returns a JoinGroup request of version 3, in which a new member needs no id.
func JoinRequest(group, member string) *kmsg.JoinGroupRequest {
	q := kmsg.NewPtrJoinGroupRequest()
	q.Version, q.Group, q.MemberID, q.ProtocolType = 3, group, member, "consumer"
	q.SessionTimeoutMillis, q.RebalanceTimeoutMillis = 10_000, 60_000
	p := kmsg.NewJoinGroupRequestProtocol()
	p.Name, p.Metadata = "range", []byte{0, 0, 0, 0, 0, 0, 0, 0, 0, 0}
	q.Protocols = append(q.Protocols, p)
	return q
}

// SyncRequest returns the SyncGroup request that follows a join.
func SyncRequest(group string, j *kmsg.JoinGroupResponse) *kmsg.SyncGroupRequest {
	q := kmsg.NewPtrSyncGroupRequest()
	q.Version, q.Group, q.MemberID, q.Generation = 2, group, j.MemberID, j.Generation
	for _, m := range j.Members {
		a := kmsg.NewSyncGroupRequestGroupAssignment()
		a.MemberID, a.MemberAssignment = m.MemberID, []byte("x")
		q.GroupAssignment = append(q.GroupAssignment, a)
	}
	return q
}

// HeartbeatRequest returns a heartbeat of the member that has joined.
func HeartbeatRequest(group string, j *kmsg.JoinGroupResponse) *kmsg.HeartbeatRequest {
	q := kmsg.NewPtrHeartbeatRequest()
	q.Version, q.Group, q.MemberID, q.Generation = 2, group, j.MemberID, j.Generation
	return q
}

// CommitRequest returns an OffsetCommit request without a member, for the topic's partition 0.
func CommitRequest(version int16, group, topic string, at int64) *kmsg.OffsetCommitRequest {
	q := kmsg.NewPtrOffsetCommitRequest()
	q.Version, q.Group = version, group
	t, p := kmsg.NewOffsetCommitRequestTopic(), kmsg.NewOffsetCommitRequestTopicPartition()
	t.Topic, p.Offset = topic, at
	t.Partitions = append(t.Partitions, p)
	q.Topics = append(q.Topics, t)
	return q
}

// OffsetsRequest returns an OffsetFetch request for all offsets of a group.
func OffsetsRequest(group string) *kmsg.OffsetFetchRequest {
	q := kmsg.NewPtrOffsetFetchRequest()
	q.Version, q.Group, q.Topics = 5, group, nil
	return q
}

// CreateGroup creates a group with one member, which has its assignment.
func (l *Conn) CreateGroup(group string) *kmsg.JoinGroupResponse {
	l.T.Helper()
	j := RoundTrip[*kmsg.JoinGroupResponse](l, JoinRequest(group, ""))
	if j.ErrorCode != 0 {
		l.T.Fatalf("join %s: %v", group, kafka.ErrorCode(j.ErrorCode))
	}
	if s := RoundTrip[*kmsg.SyncGroupResponse](l, SyncRequest(group, j)); s.ErrorCode != 0 {
		l.T.Fatalf("sync %s: %v", group, kafka.ErrorCode(s.ErrorCode))
	}
	return j
}

// Commit sends q, and returns the error code of its first partition.
func (l *Conn) Commit(q *kmsg.OffsetCommitRequest) kafka.ErrorCode {
	l.T.Helper()
	return kafka.ErrorCode(RoundTrip[*kmsg.OffsetCommitResponse](l, q).Topics[0].Partitions[0].ErrorCode)
}

// Offset returns a group's committed offset in the topic's partition 0, or -1. If `all` is true, it requests all
// topics.
func (l *Conn) Offset(group, topic string, all bool) (int64, kafka.ErrorCode) {
	l.T.Helper()
	q := OffsetsRequest(group)
	if !all {
		t := kmsg.NewOffsetFetchRequestTopic()
		t.Topic, t.Partitions = topic, []int32{0}
		q.Topics = append(q.Topics, t)
	}
	p := RoundTrip[*kmsg.OffsetFetchResponse](l, q)
	for _, t := range p.Topics {
		if t.Topic == topic {
			return t.Partitions[0].Offset, kafka.ErrorCode(p.ErrorCode)
		}
	}
	return -1, kafka.ErrorCode(p.ErrorCode)
}

// WantOffset checks a group's committed offset in the topic's partition 0, with both forms of OffsetFetch.
func (l *Conn) WantOffset(group, topic string, want int64) {
	l.T.Helper()
	for _, all := range []bool{false, true} {
		if got, code := l.Offset(group, topic, all); got != want || code != kafka.ErrNone {
			l.T.Errorf("group %s has committed %d of %s (%v; all topics: %v), want %d", group, got, topic, code, all, want)
		}
	}
}

// DescribeGroup returns a group as DescribeGroups shows it.
func (l *Conn) DescribeGroup(group string) kmsg.DescribeGroupsResponseGroup {
	l.T.Helper()
	q := kmsg.NewPtrDescribeGroupsRequest()
	q.Version, q.Groups = 4, []string{group}
	return RoundTrip[*kmsg.DescribeGroupsResponse](l, q).Groups[0]
}
