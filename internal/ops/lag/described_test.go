package lag

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func assignmentBytes(topics ...kmsg.ConsumerMemberAssignmentTopic) []byte {
	return (&kmsg.ConsumerMemberAssignment{Topics: topics}).AppendTo(nil)
}

// Subscriptions and assignments that the client library can decode must be decoded identically, and no other input
// may cause a panic.
func FuzzDescribed(f *testing.F) {
	f.Add(assignmentBytes(kmsg.ConsumerMemberAssignmentTopic{Topic: "a"}, kmsg.ConsumerMemberAssignmentTopic{Partitions: []int32{3, -1}}))
	f.Add((&kmsg.ConsumerMemberMetadata{Version: 3, Topics: []string{"a", "", "bc"}}).AppendTo(nil))
	f.Add([]byte{0, 0, 0, 0, 0, 1, 0, 1, 't', 0, 0, 0, 2, 0, 0, 0, 1})
	f.Fuzz(func(t *testing.T, b []byte) {
		topics, places := slices.Collect(subscribed(b)), slices.Collect(assigned(b))
		var subscription kmsg.ConsumerMemberMetadata
		if subscription.ReadFrom(b) == nil && !slices.Equal(topics, subscription.Topics) {
			t.Errorf("topics %q, want %q", topics, subscription.Topics)
		}
		var assignment kmsg.ConsumerMemberAssignment
		if assignment.ReadFrom(b) != nil {
			return
		}
		var want []TopicPartition
		for _, x := range assignment.Topics {
			for _, number := range x.Partitions {
				want = append(want, TopicPartition{x.Topic, number})
			}
		}
		if !slices.Equal(places, want) {
			t.Errorf("partitions %v, want %v", places, want)
		}
	})
}

// Partitions that exist are always listed. An unlisted partition makes the group's lag unknown, unless the
// partition is known not to exist.
func TestGroupOf_WhatIsUnlisted(t *testing.T) {
	m := &logOffsets{topics: map[string]error{"t": nil, "hidden": kerr.TopicAuthorizationFailed},
		ends: kadm.ListedOffsets{"t": {0: {Offset: 10}}}}
	committed := kadm.OffsetResponses{"t": {0: {Offset: kadm.Offset{At: 4}}}}
	for last, want := range map[string]int64{"t": 6, "hidden": Unknown, "never asked about": Unknown} {
		var d groupDescription
		d.ProtocolType = "consumer"
		d.Members = []kmsg.DescribeGroupsResponseGroupMember{{MemberID: "m", MemberAssignment: assignmentBytes(
			kmsg.ConsumerMemberAssignmentTopic{Topic: "t", Partitions: []int32{4, 3, 2, 1, 0}},
			kmsg.ConsumerMemberAssignmentTopic{Topic: last, Partitions: []int32{9}})}}
		g := groupOf(d, committed, m, time.Time{}, 2)
		if len(g.Offsets) != 3 || g.Unlisted != 3 || g.Lag != want || g.Offsets[0].Member != "m" || g.Offsets[0].Lag != 6 {
			t.Errorf("with %s: lag %d, want %d; %d unlisted beside %+v", last, g.Lag, want, g.Unlisted, g.Offsets)
		}
	}
}

func TestGroupOf_ARebalanceWithoutOffsetsHasAnUnknownLag(t *testing.T) {
	for state, want := range map[string]int64{"PreparingRebalance": Unknown, "CompletingRebalance": Unknown, "Stable": 0} {
		var d groupDescription
		d.State, d.ProtocolType, d.Members = state, "consumer", make([]kmsg.DescribeGroupsResponseGroupMember, 1)
		if g := groupOf(d, nil, &logOffsets{}, time.Time{}, 1); g.Lag != want {
			t.Errorf("%s: lag %d, want %d", state, g.Lag, want)
		}
	}
}
