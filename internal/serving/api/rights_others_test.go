package api_test

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/record"
)

// otherACLCases returns cases for transactions, group settings and implied permissions. They run late, because
// Kafka creates topics for some of them.
func otherACLCases() []aclCase {
	return []aclCase{
		{"00_produce_transaction", []aclGrant{onTopic(mayWrite, "t"), onTransaction(mayWrite, "x")}, transactional(text("x"))},
		{"00_produce_unnamed_transaction", []aclGrant{onTopic(mayWrite, "t")}, transactional(nil)},
		{"03_metadata_create_cluster", []aclGrant{onTopic(mayDescribe, "made"), onCluster(mayCreate)}, metadataOf("made")},
		{"03_metadata_everything", []aclGrant{onTopic(mayAll, "t"), onCluster(mayAll)}, metadataOf("t")},
		{"10_find_coordinator_transaction", []aclGrant{onTransaction(mayDescribe, "x")}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrFindCoordinatorRequest()
			q.CoordinatorType, q.CoordinatorKey, q.CoordinatorKeys = 1, "x", []string{"x"}
			return q
		}},
		{"15_describe_groups_everything", []aclGrant{onGroup(mayAll, "g")}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrDescribeGroupsRequest()
			q.Groups, q.IncludeAuthorizedOperations = []string{"g"}, true
			return q
		}},
		{"22_init_producer_id_transaction", []aclGrant{onTransaction(mayWrite, "x")}, func(*aclFixture) kmsg.Request {
			q := kmsg.NewPtrInitProducerIDRequest()
			q.TransactionalID, q.TransactionTimeoutMillis = text("x"), 1000
			return q
		}},
		{"32_describe_configs_group", []aclGrant{onGroup(mayDescribeConfigs, "g")}, func(*aclFixture) kmsg.Request {
			return describeAll(describe(groupResource, "g", "x"), describe(groupResource, "h", "x"))
		}},
		{"33_alter_configs_group", []aclGrant{onGroup(mayAlterConfigs, "g")}, func(*aclFixture) kmsg.Request {
			return alterAll(true, alter(groupResource, "g"), alter(groupResource, "h"))
		}},
		{"44_incremental_alter_configs_group", []aclGrant{onGroup(mayAlterConfigs, "g")}, func(*aclFixture) kmsg.Request {
			q := incremental(groupResource, "g", 1, "consumer.session.timeout.ms", nil)
			q.ValidateOnly = true
			q.Resources = append(q.Resources, kmsg.IncrementalAlterConfigsRequestResource{ResourceType: groupResource, ResourceName: "h"})
			return q
		}},
	}
}

const (
	mayAll        = kmsg.ACLOperationAll
	groupResource = kmsg.ConfigResourceType(32)
)

// transactional builds a Produce request whose batch has the transactional flag set.
func transactional(id *string) func(*aclFixture) kmsg.Request {
	return func(w *aclFixture) kmsg.Request {
		b := record.NewBuilder(record.Options{Producer: &record.Producer{ID: 1 << 40}, Transactional: true})
		b.Append(0, nil, []byte("x"))
		records, _ := b.Build(nil)
		q := kmsg.NewPtrProduceRequest()
		q.Acks, q.TimeoutMillis, q.TransactionID = -1, 5000, id
		q.Topics = []kmsg.ProduceRequestTopic{{Topic: "t", TopicID: w.t,
			Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: 1, Records: records}}}}
		return q
	}
}
