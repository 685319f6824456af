package grouppages_test

import (
	"runtime"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/console/consoletest"
)

// stable creates a stable classic group with one member that has the given subscription and assignment.
func (d fixture) stable(group string, topics []string, assigned []kmsg.ConsumerMemberAssignmentTopic) {
	d.t.Helper()
	cl, join := d.client(), kmsg.NewPtrJoinGroupRequest()
	join.Group, join.ProtocolType, join.SessionTimeoutMillis, join.RebalanceTimeoutMillis = group, "consumer", 600_000, 600_000
	subscription := kmsg.ConsumerMemberMetadata{Topics: topics}
	join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscription.AppendTo(nil)}}
	joined, err := join.RequestWith(d.t.Context(), cl)
	d.must(err)
	join.MemberID = joined.MemberID
	joined, err = join.RequestWith(d.t.Context(), cl)
	d.must(err)
	d.must(kerr.ErrorForCode(joined.ErrorCode))
	q := kmsg.NewPtrSyncGroupRequest()
	q.Group, q.Generation, q.MemberID = group, joined.Generation, joined.MemberID
	q.GroupAssignment = []kmsg.SyncGroupRequestGroupAssignment{{MemberID: q.MemberID,
		MemberAssignment: (&kmsg.ConsumerMemberAssignment{Topics: assigned}).AppendTo(nil)}}
	synced, err := q.RequestWith(d.t.Context(), cl)
	d.must(err)
	d.must(kerr.ErrorForCode(synced.ErrorCode))
}

// Each group's member sends nearly a megabyte of nonexistent topics or partitions, followed by a real one. The
// pages must not allocate excessively.
func TestGroups_WhatMembersHaveSentIsNotUnfolded(t *testing.T) {
	d := start(t, consoletest.Options{Set: []string{"group.initial.rebalance.delay.ms=0"}})
	d.topic("orders")
	numbers := make([]int32, 200_000)
	for i := range numbers {
		numbers[i] = int32(len(numbers) - 1 - i)
	}
	var names []string
	var each []kmsg.ConsumerMemberAssignmentTopic
	for i := range 100_000 {
		names = append(names, strconv.Itoa(i))
		each = append(each, kmsg.ConsumerMemberAssignmentTopic{Topic: names[i], Partitions: []int32{0}})
	}
	d.stable("subscribed", append(names, "orders"), nil)
	d.stable("topics", nil, append(each[:50_000], kmsg.ConsumerMemberAssignmentTopic{Topic: "orders", Partitions: []int32{0}}))
	d.stable("partitions", nil, []kmsg.ConsumerMemberAssignmentTopic{{Topic: "orders", Partitions: numbers}})
	for path, want := range map[string]string{
		"/groups?topic=orders":   "subscribed",
		"/group?name=subscribed": "committed nothing in 1 partition",
		"/group?name=topics":     "Not listed: 45,904 more assigned partitions",
		"/group?name=partitions": "Not listed: 195,903 more assigned partitions",
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		d.shows(path, want)
		runtime.ReadMemStats(&after)
		allocated := (after.TotalAlloc - before.TotalAlloc) >> 20
		if t.Logf("%s allocates %d MB", path, allocated); allocated > 60 {
			t.Errorf("%s allocates too much", path)
		}
	}
}
