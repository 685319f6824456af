package api_test

import "github.com/twmb/franz-go/pkg/kmsg"

// shareACLCases returns cases for the share group s, which the first case joins, and the share group r, which stays
// empty.
func shareACLCases() []aclCase {
	join := func(topics ...string) func(*aclFixture) kmsg.Request {
		return func(*aclFixture) kmsg.Request {
			return &kmsg.ShareGroupHeartbeatRequest{GroupID: "s", MemberID: "worker", SubscribedTopicNames: topics}
		}
	}
	member, reader := []aclGrant{onGroup(mayRead, "s"), onTopic(mayDescribe, "t")}, []aclGrant{onGroup(mayRead, "s"), onTopic(mayRead, "t")}
	viewer := []aclGrant{onGroup(mayDescribe, "s"), onTopic(mayDescribe, "t")}
	return []aclCase{
		{"76_share_group_heartbeat", member, join("t")},
		{"76_share_group_heartbeat_topics", member, join("t", "u")},
		{"77_share_group_describe", viewer, func(*aclFixture) kmsg.Request {
			return &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{"s"}}
		}},
		{"78_share_fetch", reader, func(w *aclFixture) kmsg.Request {
			q := &kmsg.ShareFetchRequest{GroupID: text("s"), MemberID: text("worker"), MaxBytes: 1000, MaxRecords: 1, BatchSize: 1}
			for _, id := range [][16]byte{w.t, w.u} {
				q.Topics = append(q.Topics,
					kmsg.ShareFetchRequestTopic{TopicID: id, Partitions: []kmsg.ShareFetchRequestTopicPartition{{}}})
			}
			return q
		}},
		{"79_share_acknowledge", reader, func(*aclFixture) kmsg.Request {
			return &kmsg.ShareAcknowledgeRequest{GroupID: text("s"), MemberID: text("nobody"), ShareSessionEpoch: 1}
		}},
		{"90_describe_share_group_offsets", viewer, func(*aclFixture) kmsg.Request {
			g := kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: "s"}
			for _, topic := range theTopics {
				g.Topics = append(g.Topics, kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: topic, Partitions: []int32{0}})
			}
			return &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{g}}
		}},
		{"91_alter_share_group_offsets", []aclGrant{onGroup(mayRead, "r"), onTopic(mayRead, "t")}, func(*aclFixture) kmsg.Request {
			q := &kmsg.AlterShareGroupOffsetsRequest{GroupID: "r"}
			for _, topic := range theTopics {
				q.Topics = append(q.Topics, kmsg.AlterShareGroupOffsetsRequestTopic{Topic: topic,
					Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{}}})
			}
			return q
		}},
		{"92_delete_share_group_offsets", []aclGrant{onGroup(mayDelete, "r"), onTopic(mayRead, "t")}, func(*aclFixture) kmsg.Request {
			q := &kmsg.DeleteShareGroupOffsetsRequest{GroupID: "r"}
			for _, topic := range theTopics {
				q.Topics = append(q.Topics, kmsg.DeleteShareGroupOffsetsRequestTopic{Topic: topic})
			}
			return q
		}},
	}
}
