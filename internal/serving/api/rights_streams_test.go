package api_test

import "github.com/twmb/franz-go/pkg/kmsg"

// streamsACLCases returns the cases of streams groups. The first one creates the group that the others use.
func streamsACLCases() []aclCase {
	join := func(*aclFixture) kmsg.Request {
		q, none := kmsg.NewPtrStreamsGroupHeartbeatRequest(), []kmsg.TaskIDs{}
		q.Group, q.MemberID, q.ProcessID, q.RebalanceTimeoutMillis = "app", "m", text("p"), 60_000
		q.ActiveTasks, q.StandbyTasks, q.WarmupTasks = none, none, none
		q.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
			Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{"t"}}}}
		return q
	}
	describe := func(*aclFixture) kmsg.Request {
		q := kmsg.NewPtrStreamsGroupDescribeRequest()
		q.Groups = []string{"app"}
		return q
	}
	return []aclCase{
		{"88_streams_group_heartbeat", []aclGrant{onGroup(mayRead, "app"), onTopic(mayDescribe, "t")}, join},
		{"88_streams_group_heartbeat_topics", []aclGrant{onGroup(mayRead, "app")}, join},
		{"89_streams_group_describe", []aclGrant{onGroup(mayDescribe, "app"), onTopic(mayDescribe, "t")}, describe},
		{"89_streams_group_describe_topics", []aclGrant{onGroup(mayDescribe, "app")}, describe},
	}
}
