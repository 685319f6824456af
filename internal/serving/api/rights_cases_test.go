package api_test

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// aclGrant is an Allow ACL for one client.
type aclGrant struct {
	op   kmsg.ACLOperation
	kind kmsg.ACLResourceType
	name string
}

// aclCase is a request that is sent twice in every version: by a client with exactly the given permissions, and by
// a client with none.
type aclCase struct {
	name   string // golden file name; starts with the API key
	grants []aclGrant
	q      func(*aclFixture) kmsg.Request
}

// aclFixture holds the ids of topics t and u. The requests refer to these topics and to the groups g and h.
type aclFixture struct{ t, u [16]byte }

const (
	mayRead            = kmsg.ACLOperationRead
	mayWrite           = kmsg.ACLOperationWrite
	mayCreate          = kmsg.ACLOperationCreate
	mayDelete          = kmsg.ACLOperationDelete
	mayAlter           = kmsg.ACLOperationAlter
	mayDescribe        = kmsg.ACLOperationDescribe
	mayDescribeConfigs = kmsg.ACLOperationDescribeConfigs
	mayAlterConfigs    = kmsg.ACLOperationAlterConfigs
)

func onTopic(op kmsg.ACLOperation, name string) aclGrant {
	return aclGrant{op, kmsg.ACLResourceTypeTopic, name}
}

func onGroup(op kmsg.ACLOperation, name string) aclGrant {
	return aclGrant{op, kmsg.ACLResourceTypeGroup, name}
}

func onCluster(op kmsg.ACLOperation) aclGrant {
	return aclGrant{op, kmsg.ACLResourceTypeCluster, "kafka-cluster"}
}

func onTransaction(op kmsg.ACLOperation, name string) aclGrant {
	return aclGrant{op, kmsg.ACLResourceTypeTransactionalId, name}
}

// theTopics holds a topic that the client may use, one that it may not use, and one that does not exist.
var theTopics = []string{"t", "u", "nothing"}

func aclCases() []aclCase {
	return slices.Concat(dataACLCases(), groupACLCases(), adminACLCases(), otherACLCases(), transactionACLCases(), liveGroupACLCases(),
		shareACLCases(), streamsACLCases())
}

func dataACLCases() []aclCase {
	return []aclCase{
		{"00_produce", []aclGrant{onTopic(mayWrite, "t")}, func(w *aclFixture) kmsg.Request {
			q := kmsg.NewPtrProduceRequest()
			q.Acks, q.TimeoutMillis = -1, 5000
			for i, id := range [][16]byte{w.t, w.u, {9}} {
				q.Topics = append(q.Topics, kmsg.ProduceRequestTopic{Topic: theTopics[i], TopicID: id,
					Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: 1, Records: batch("x")}}})
			}
			return q
		}},
		{"01_fetch", []aclGrant{onTopic(mayRead, "t")}, func(w *aclFixture) kmsg.Request {
			q := kmsg.NewPtrFetchRequest()
			q.ReplicaID, q.MaxBytes, q.SessionEpoch = -1, 1000, -1
			for i, id := range [][16]byte{w.t, w.u, {9}} {
				p := kmsg.NewFetchRequestTopicPartition()
				p.Partition, p.PartitionMaxBytes = 2, 1000
				if i > 0 {
					p.Partition = 0
				}
				q.Topics = append(q.Topics, kmsg.FetchRequestTopic{Topic: theTopics[i], TopicID: id,
					Partitions: []kmsg.FetchRequestTopicPartition{p}})
			}
			return q
		}},
		{"02_list_offsets", []aclGrant{onTopic(mayDescribe, "t")}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrListOffsetsRequest()
			q.ReplicaID, q.TimeoutMillis = -1, 1000
			for _, name := range theTopics {
				p := kmsg.NewListOffsetsRequestTopicPartition()
				p.Timestamp = -2
				q.Topics = append(q.Topics, kmsg.ListOffsetsRequestTopic{Topic: name,
					Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}})
			}
			return q
		}},
		{"03_metadata", []aclGrant{onTopic(mayDescribe, "t")}, metadataOf(theTopics...)},
		{"03_metadata_all", []aclGrant{onTopic(mayRead, "t")}, metadataOf()},
		{"03_metadata_create", []aclGrant{onTopic(mayDescribe, "n"), onTopic(mayCreate, "nothing")}, metadataOf("n", "nothing")},
		{"03_metadata_cluster", []aclGrant{onCluster(mayDescribe), onCluster(mayAlter)}, metadataOf("t")},
		{"03_metadata_id", []aclGrant{onTopic(mayDescribe, "t")}, func(w *aclFixture) kmsg.Request {
			q := metadataOf()(w).(*kmsg.MetadataRequest)
			for _, id := range [][16]byte{w.t, w.u, {9}} {
				q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{TopicID: id})
			}
			return q
		}},
		{"21_delete_records", []aclGrant{onTopic(mayDelete, "t")}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrDeleteRecordsRequest()
			q.TimeoutMillis = 5000
			for _, name := range theTopics {
				q.Topics = append(q.Topics, kmsg.DeleteRecordsRequestTopic{Topic: name,
					Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: 0}}})
			}
			return q
		}},
		{"22_init_producer_id", []aclGrant{{kmsg.ACLOperationIdempotentWrite, kmsg.ACLResourceTypeCluster, "kafka-cluster"}}, initProducer},
		{"22_init_producer_id_writer", []aclGrant{onTopic(mayWrite, "anything")}, initProducer},
		{"23_offset_for_leader_epoch", []aclGrant{onTopic(mayDescribe, "t")}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrOffsetForLeaderEpochRequest()
			q.ReplicaID = -1
			for _, name := range theTopics {
				p := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
				p.Partition = 0
				q.Topics = append(q.Topics, kmsg.OffsetForLeaderEpochRequestTopic{Topic: name,
					Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{p}})
			}
			return q
		}},
		{"61_describe_producers", []aclGrant{onTopic(mayRead, "t")}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrDescribeProducersRequest()
			for _, name := range theTopics {
				q.Topics = append(q.Topics, kmsg.DescribeProducersRequestTopic{Topic: name, Partitions: []int32{2}})
			}
			return q
		}},
		{"65_describe_transactions", []aclGrant{onTransaction(mayDescribe, "x")}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrDescribeTransactionsRequest()
			q.TransactionalIDs = []string{"x", "y"}
			return q
		}},
		{"66_list_transactions", []aclGrant{onTransaction(mayDescribe, "x")},
			func(*aclFixture) kmsg.Request { return kmsg.NewPtrListTransactionsRequest() }},
		{"75_describe_topic_partitions", []aclGrant{onTopic(mayDescribe, "t")}, topicPartitionsOf(theTopics...)},
		{"75_describe_topic_partitions_all", []aclGrant{onTopic(mayWrite, "t")}, topicPartitionsOf()},
	}
}

func initProducer(*aclFixture) kmsg.Request { return kmsg.NewPtrInitProducerIDRequest() }

// metadataOf builds a Metadata request, including authorized operations, for the named topics, or for all topics if
// none are named.
func metadataOf(names ...string) func(*aclFixture) kmsg.Request {
	return func(*aclFixture) kmsg.Request {
		q := kmsg.NewPtrMetadataRequest()
		q.IncludeClusterAuthorizedOperations, q.IncludeTopicAuthorizedOperations = true, true
		for _, name := range names {
			q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: text(strings.Clone(name))})
		}
		return q
	}
}

func topicPartitionsOf(names ...string) func(*aclFixture) kmsg.Request {
	return func(*aclFixture) kmsg.Request {
		q := kmsg.NewPtrDescribeTopicPartitionsRequest()
		q.ResponsePartitionLimit = 2000
		for _, name := range names {
			q.Topics = append(q.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: name})
		}
		return q
	}
}

func groupACLCases() []aclCase {
	return []aclCase{
		{"28_txn_offset_commit", []aclGrant{onTransaction(mayWrite, "x"), onGroup(mayRead, "g"), onTopic(mayRead, "t")}, txnCommitTo("g")},
		{"28_txn_offset_commit_group", []aclGrant{onTransaction(mayWrite, "x"), onTopic(mayRead, "t")}, txnCommitTo("g")},
		{"08_offset_commit", []aclGrant{onGroup(mayRead, "g"), onTopic(mayRead, "t")}, commitTo("g")},
		{"08_offset_commit_topics", []aclGrant{onTopic(mayRead, "t")}, commitTo("g")},
		{"09_offset_fetch", []aclGrant{onGroup(mayDescribe, "g"), onTopic(mayDescribe, "t")}, offsetsOf(theTopics...)},
		{"09_offset_fetch_all", []aclGrant{onGroup(mayDescribe, "g"), onTopic(mayDescribe, "t")}, offsetsOf()},
		{"10_find_coordinator", []aclGrant{onGroup(mayDescribe, "g")}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrFindCoordinatorRequest()
			q.CoordinatorKey, q.CoordinatorKeys = "g", []string{"g", "h"}
			return q
		}},
		{"11_join_group", []aclGrant{onGroup(mayRead, "g")}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrJoinGroupRequest()
			// If authorized, the join still fails for its invalid timeout.
			q.Group, q.SessionTimeoutMillis, q.ProtocolType = "g", 1, "consumer"
			q.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range"}}
			return q
		}},
		{"12_heartbeat", []aclGrant{onGroup(mayRead, "g")}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrHeartbeatRequest()
			q.Group, q.MemberID = "g", "nobody"
			return q
		}},
		{"13_leave_group", []aclGrant{onGroup(mayRead, "g")}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrLeaveGroupRequest()
			q.Group, q.MemberID = "g", "nobody"
			q.Members = []kmsg.LeaveGroupRequestMember{{MemberID: "nobody"}}
			return q
		}},
		{"14_sync_group", []aclGrant{onGroup(mayRead, "g")}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrSyncGroupRequest()
			q.Group, q.MemberID, q.ProtocolType, q.Protocol = "g", "nobody", text("consumer"), text("range")
			return q
		}},
		{"15_describe_groups", []aclGrant{onGroup(mayRead, "g")}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrDescribeGroupsRequest()
			q.Groups, q.IncludeAuthorizedOperations = []string{"g", "h"}, true
			return q
		}},
		{"16_list_groups", []aclGrant{onGroup(mayDelete, "g")}, func(*aclFixture) kmsg.Request { return kmsg.NewPtrListGroupsRequest() }},
		{"16_list_groups_cluster", []aclGrant{onCluster(mayDescribe)},
			func(*aclFixture) kmsg.Request { return kmsg.NewPtrListGroupsRequest() }},
		{"42_delete_groups", []aclGrant{onGroup(mayDelete, "gone")}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrDeleteGroupsRequest()
			q.Groups = []string{"gone", "h"}
			return q
		}},
		{"47_offset_delete", []aclGrant{onGroup(mayDelete, "g"), onTopic(mayRead, "t")}, offsetDelete},
		{"47_offset_delete_topics", []aclGrant{onTopic(mayRead, "t")}, offsetDelete},
		{"68_consumer_group_heartbeat", []aclGrant{onGroup(mayRead, "g"), onTopic(mayDescribe, "t")}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrConsumerGroupHeartbeatRequest()
			q.Group, q.MemberID, q.MemberEpoch = "g", "nobody", 7
			return q
		}},
		{"69_consumer_group_describe", []aclGrant{onGroup(mayDescribe, "g")}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrConsumerGroupDescribeRequest()
			q.Groups = []string{"g"}
			return q
		}},
	}
}

func offsetDelete(*aclFixture) kmsg.Request {
	q := kmsg.NewPtrOffsetDeleteRequest()
	q.Group = "g"
	for _, name := range theTopics {
		q.Topics = append(q.Topics, kmsg.OffsetDeleteRequestTopic{Topic: name,
			Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: 1}}})
	}
	return q
}

func commitTo(group string) func(*aclFixture) kmsg.Request {
	return func(w *aclFixture) kmsg.Request {
		q := kmsg.NewPtrOffsetCommitRequest()
		q.Group, q.Generation = group, -1
		for i, id := range [][16]byte{w.t, w.u, {9}} {
			p := kmsg.NewOffsetCommitRequestTopicPartition()
			p.Partition, p.Offset, p.Metadata = 0, 1, text("")
			q.Topics = append(q.Topics, kmsg.OffsetCommitRequestTopic{Topic: theTopics[i], TopicID: id,
				Partitions: []kmsg.OffsetCommitRequestTopicPartition{p}})
		}
		return q
	}
}

// txnCommitTo builds a TxnOffsetCommit request from a producer that was never initialised.
func txnCommitTo(group string) func(*aclFixture) kmsg.Request {
	return func(w *aclFixture) kmsg.Request {
		q := kmsg.NewPtrTxnOffsetCommitRequest()
		q.TransactionalID, q.Group, q.ProducerID, q.Generation = "x", group, 7, -1
		for i, id := range [][16]byte{w.t, w.u, {9}} {
			p := kmsg.NewTxnOffsetCommitRequestTopicPartition()
			p.Offset, p.Metadata = 1, text("")
			q.Topics = append(q.Topics, kmsg.TxnOffsetCommitRequestTopic{Topic: theTopics[i], TopicID: id,
				Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{p}})
		}
		return q
	}
}

func offsetsOf(names ...string) func(*aclFixture) kmsg.Request {
	return func(w *aclFixture) kmsg.Request {
		q := kmsg.NewPtrOffsetFetchRequest()
		q.Group = "g"
		g, h := kmsg.NewOffsetFetchRequestGroup(), kmsg.NewOffsetFetchRequestGroup()
		g.Group, h.Group = "g", "h"
		ids := [][16]byte{w.t, w.u, {9}}
		for i, name := range names {
			q.Topics = append(q.Topics, kmsg.OffsetFetchRequestTopic{Topic: name, Partitions: []int32{0}})
			g.Topics = append(g.Topics, kmsg.OffsetFetchRequestGroupTopic{Topic: name, TopicID: ids[i], Partitions: []int32{0}})
		}
		q.Groups = []kmsg.OffsetFetchRequestGroup{g, h}
		return q
	}
}

func adminACLCases() []aclCase {
	return []aclCase{
		{"19_create_topics", []aclGrant{onTopic(mayCreate, "n")}, createOf("n", "nothing", "t")},
		{"19_create_topics_cluster", []aclGrant{onCluster(mayCreate)}, createOf("n", "t")},
		{"19_create_topics_configs", []aclGrant{onTopic(mayCreate, "n"), onTopic(mayDescribeConfigs, "n")}, createOf("n")},
		{"20_delete_topics", []aclGrant{onTopic(mayDelete, "nothing")}, deleteOf},
		{"20_delete_topics_described", []aclGrant{onTopic(mayDescribe, "t"), onTopic(mayDescribe, "nothing")}, deleteOf},
		{"20_delete_topics_cluster", []aclGrant{onCluster(mayDelete)}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrDeleteTopicsRequest()
			q.TimeoutMillis, q.TopicNames = 5000, []string{"nothing"}
			q.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: text("nothing")}}
			return q
		}},
		{"29_describe_acls", []aclGrant{onCluster(mayDescribe)}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrDescribeACLsRequest()
			q.ResourceType, q.ResourcePatternType, q.Principal, q.Operation, q.PermissionType = 1, 1, text("User:nobody"), 1, 1
			return q
		}},
		{"30_create_acls", []aclGrant{onCluster(mayAlter)}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrCreateACLsRequest()
			q.Creations = []kmsg.CreateACLsRequestCreation{{ResourceType: 2, ResourceName: "z", ResourcePatternType: 3,
				Principal: "User:z", Host: "*", Operation: 3, PermissionType: 3}}
			return q
		}},
		{"31_delete_acls", []aclGrant{onCluster(mayAlter)}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrDeleteACLsRequest()
			q.Filters = []kmsg.DeleteACLsRequestFilter{{ResourceType: 1, ResourcePatternType: 1, Principal: text("User:nobody"),
				Operation: 1, PermissionType: 1}}
			return q
		}},
		{"32_describe_configs", []aclGrant{onTopic(mayDescribeConfigs, "t")}, func(*aclFixture) kmsg.Request {
			return describeAll(describe(topicResource, "t", "retention.ms"), describe(topicResource, "u", "retention.ms"),
				describe(topicResource, "nothing"),
				describe(brokerResource, "1", "log.retention.ms"), describe(brokerResource, "", "log.retention.ms"), describe(32, "g",
					"x"), describe(16, "m", "x"))
		}},
		{"32_describe_configs_cluster", []aclGrant{onCluster(mayDescribeConfigs)}, func(*aclFixture) kmsg.Request {
			return describeAll(describe(topicResource, "t", "retention.ms"), describe(brokerResource, "", "log.retention.ms"))
		}},
		{"33_alter_configs", []aclGrant{onTopic(mayAlterConfigs, "t")}, func(*aclFixture) kmsg.Request {
			return alterAll(true, alter(topicResource, "t"), alter(topicResource, "u"), alter(topicResource, "nothing"),
				alter(brokerResource, "1"))
		}},
		{"33_alter_configs_cluster", []aclGrant{onCluster(mayAlterConfigs)}, func(*aclFixture) kmsg.Request {
			return alterAll(true, alter(topicResource, "t"), alter(brokerResource, "1"))
		}},
		{"34_alter_replica_log_dirs", []aclGrant{onCluster(mayAlter)}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrAlterReplicaLogDirsRequest()
			q.Dirs = []kmsg.AlterReplicaLogDirsRequestDir{{Dir: "/elsewhere",
				Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: "t", Partitions: []int32{0}}}}}
			return q
		}},
		{"35_describe_log_dirs", []aclGrant{onCluster(mayDescribe)}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrDescribeLogDirsRequest()
			q.Topics = []kmsg.DescribeLogDirsRequestTopic{{Topic: "t", Partitions: []int32{0}}}
			return q
		}},
		{"37_create_partitions", []aclGrant{onTopic(mayAlter, "t")}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrCreatePartitionsRequest()
			q.TimeoutMillis, q.ValidateOnly = 5000, true
			for _, name := range theTopics {
				q.Topics = append(q.Topics, kmsg.CreatePartitionsRequestTopic{Topic: name, Count: 9})
			}
			return q
		}},
		{"43_elect_leaders", []aclGrant{onCluster(mayAlter)}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrElectLeadersRequest()
			q.TimeoutMillis, q.Topics = 5000, []kmsg.ElectLeadersRequestTopic{{Topic: "t", Partitions: []int32{0}}}
			return q
		}},
		{"44_incremental_alter_configs", []aclGrant{onTopic(mayAlterConfigs, "t")}, incrementally},
		{"44_incremental_alter_configs_cluster", []aclGrant{onCluster(mayAlterConfigs)}, incrementally},
		{"45_alter_partition_reassignments", []aclGrant{onCluster(mayAlter)}, func(*aclFixture) kmsg.Request {
			return reassignQuestions()[0].q
		}},
		{"46_list_partition_reassignments", []aclGrant{onCluster(mayDescribe)},
			func(*aclFixture) kmsg.Request { return listReassignmentsQuestions()[0].q }},
		{"48_describe_client_quotas", []aclGrant{onCluster(mayDescribeConfigs)},
			func(*aclFixture) kmsg.Request { return kmsg.NewPtrDescribeClientQuotasRequest() }},
		{"49_alter_client_quotas", []aclGrant{onCluster(mayAlterConfigs)}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrAlterClientQuotasRequest()
			q.ValidateOnly = true
			q.Entries = []kmsg.AlterClientQuotasRequestEntry{{Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user",
				Name: text("a")}},
				Ops: []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1}}}}
			return q
		}},
		{"50_describe_user_scram_credentials", []aclGrant{onCluster(mayDescribe)}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
			q.Users = []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: "nobody"}}
			return q
		}},
		{"51_alter_user_scram_credentials", []aclGrant{onCluster(mayAlter)}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
			q.Deletions = []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "nobody", Mechanism: 1}}
			return q
		}},
		{"55_describe_quorum", []aclGrant{onCluster(mayDescribe)},
			func(*aclFixture) kmsg.Request { return describeQuorumQuestions()[4].q }},
		{"57_update_features", []aclGrant{onCluster(mayAlter)}, func(*aclFixture) kmsg.Request { return updateFeaturesQuestions()[0].q }},
		{"60_describe_cluster", []aclGrant{onCluster(mayDescribe)}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrDescribeClusterRequest()
			q.EndpointType, q.IncludeClusterAuthorizedOperations = 1, true
			return q
		}},
		{"64_unregister_broker", []aclGrant{onCluster(mayAlter)}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrUnregisterBrokerRequest()
			q.BrokerID = 9
			return q
		}},
		{"71_get_telemetry_subscriptions", nil, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrGetTelemetrySubscriptionsRequest()
			q.ClientInstanceID = [16]byte{1}
			return q
		}},
		{"72_push_telemetry", nil, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrPushTelemetryRequest()
			q.ClientInstanceID = [16]byte{1}
			return q
		}},
		{"74_list_config_resources", []aclGrant{onCluster(mayDescribeConfigs)}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrListConfigResourcesRequest()
			q.ResourceTypes = []int8{4}
			return q
		}},
	}
}

func createOf(names ...string) func(*aclFixture) kmsg.Request {
	return func(*aclFixture) kmsg.Request {
		q := kmsg.NewPtrCreateTopicsRequest()
		q.TimeoutMillis, q.ValidateOnly = 5000, true
		for _, name := range names {
			q.Topics = append(q.Topics, kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: 1, ReplicationFactor: 1})
		}
		return q
	}
}

// deleteOf builds a DeleteTopics request for topics that the client may not delete, and for one that does not
// exist.
func deleteOf(w *aclFixture) kmsg.Request {
	q := kmsg.NewPtrDeleteTopicsRequest()
	q.TimeoutMillis, q.TopicNames = 5000, theTopics
	for _, name := range theTopics {
		q.Topics = append(q.Topics, kmsg.DeleteTopicsRequestTopic{Topic: text(name)})
	}
	q.Topics = append(q.Topics, kmsg.DeleteTopicsRequestTopic{TopicID: w.t}, kmsg.DeleteTopicsRequestTopic{TopicID: w.u},
		kmsg.DeleteTopicsRequestTopic{TopicID: [16]byte{9}})
	return q
}

func incrementally(*aclFixture) kmsg.Request {
	q := incremental(topicResource, "t", 1, "retention.ms", nil)
	q.ValidateOnly = true
	q.Resources = append(q.Resources, kmsg.IncrementalAlterConfigsRequestResource{ResourceType: topicResource, ResourceName: "u"},
		kmsg.IncrementalAlterConfigsRequestResource{ResourceType: brokerResource, ResourceName: "1"},
		kmsg.IncrementalAlterConfigsRequestResource{ResourceType: brokerResource},
		kmsg.IncrementalAlterConfigsRequestResource{ResourceType: 32, ResourceName: "g"})
	return q
}
