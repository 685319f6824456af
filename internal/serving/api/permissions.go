package api

import (
	"holdfast/internal/platform/invariant"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/access"
)

// permission is the ACL operation and resource type that one field of a request requires.
type permission struct {
	api kafka.APIKey
	// The request field that names the resource. It is empty if the permission is for the cluster or for the
	// request as a whole.
	field    string
	op       access.Operation
	resource access.Resource
	extra    permissionFlag
}

type permissionFlag uint8

const (
	// clusterwide means that the same operation on the cluster resource is also sufficient.
	clusterwide permissionFlag = iota + 1
	// anyTopicWriter means that WRITE permission on any topic is also sufficient.
	anyTopicWriter
	// security marks requests that concern users, ACLs, or the settings that enforce them. If the operation is
	// ALTER, the permission is enforced in every security.mode.
	security
	// guarded marks requests that change the cluster's protections, such as quotas. Their permission is enforced in
	// observe mode too, and not only in enforce mode.
	guarded
)

// noOperation marks the requests that need no permission.
const noOperation access.Operation = 0

// permissions lists the ACL permissions that each client request requires. They match Apache Kafka's
// StandardAuthorizer.
//
//lint:table
var permissions = []permission{
	{wire.KeyProduce, "Topics", access.Write, access.Topic, 0},
	{wire.KeyProduce, "TransactionID", access.Write, access.TransactionalID, 0},
	{wire.KeyFetch, "Topics", access.Read, access.Topic, 0},
	{wire.KeyListOffsets, "Topics", access.Describe, access.Topic, 0},
	{wire.KeyMetadata, "Topics", access.Describe, access.Topic, 0},
	{wire.KeyMetadata, "AllowAutoTopicCreation", access.Create, access.Topic, clusterwide},
	{wire.KeyMetadata, "IncludeClusterAuthorizedOperations", access.Describe, access.Cluster, 0},
	{wire.KeyOffsetCommit, "Group", access.Read, access.Group, 0},
	{wire.KeyOffsetCommit, "Topics", access.Read, access.Topic, 0},
	{wire.KeyOffsetFetch, "Groups", access.Describe, access.Group, 0},
	{wire.KeyOffsetFetch, "Topics", access.Describe, access.Topic, 0},
	{wire.KeyFindCoordinator, "Groups", access.Describe, access.Group, 0},
	{wire.KeyFindCoordinator, "TransactionalIDs", access.Describe, access.TransactionalID, 0},
	{wire.KeyJoinGroup, "Group", access.Read, access.Group, 0},
	{wire.KeyHeartbeat, "Group", access.Read, access.Group, 0},
	{wire.KeyLeaveGroup, "Group", access.Read, access.Group, 0},
	{wire.KeySyncGroup, "Group", access.Read, access.Group, 0},
	{wire.KeyDescribeGroups, "Groups", access.Describe, access.Group, 0},
	{wire.KeyListGroups, "", access.Describe, access.Group, clusterwide},
	{wire.KeyApiVersions, "", noOperation, 0, 0},
	{wire.KeySASLHandshake, "", noOperation, 0, 0},
	{wire.KeySASLAuthenticate, "", noOperation, 0, 0},
	{wire.KeyCreateTopics, "Topics", access.Create, access.Topic, clusterwide},
	{wire.KeyCreateTopics, "Configs", access.DescribeConfigs, access.Topic, 0}, // To see the configs in the response.
	{wire.KeyCreateTopics, "NamedGroups", access.Read, access.Group, 0},        // To list a group in retention.groups.
	{wire.KeyCreateTopics, "Undelete", access.Alter, access.Cluster, 0},
	// Checked on the deleted topic's old name.
	{wire.KeyCreateTopics, "UndeleteDeleted", access.Delete, access.Topic, clusterwide},
	// Checked on the deleted topic's old name.
	{wire.KeyCreateTopics, "UndeleteRecords", access.Read, access.Topic, 0},
	{wire.KeyDeleteTopics, "Topics", access.Delete, access.Topic, clusterwide},
	{wire.KeyDeleteTopics, "Names", access.Describe, access.Topic, 0}, // To see the topic names in the response.
	{wire.KeyDeleteRecords, "Topics", access.Delete, access.Topic, 0},
	{wire.KeyDeleteRecords, "Force", access.Alter, access.Cluster, 0},
	{wire.KeyInitProducerID, "", access.IdempotentWrite, access.Cluster, anyTopicWriter},
	{wire.KeyInitProducerID, "TransactionalID", access.Write, access.TransactionalID, 0},
	{wire.KeyOffsetForLeaderEpoch, "Topics", access.Describe, access.Topic, 0},
	{wire.KeyAddPartitionsToTxn, "TransactionalID", access.Write, access.TransactionalID, 0},
	{wire.KeyAddPartitionsToTxn, "Topics", access.Write, access.Topic, 0},
	{wire.KeyAddOffsetsToTxn, "TransactionalID", access.Write, access.TransactionalID, 0},
	{wire.KeyAddOffsetsToTxn, "Group", access.Read, access.Group, 0},
	{wire.KeyEndTxn, "TransactionalID", access.Write, access.TransactionalID, 0},
	{wire.KeyWriteTxnMarkers, "", access.Alter, access.Cluster, 0},
	{wire.KeyTxnOffsetCommit, "TransactionalID", access.Write, access.TransactionalID, 0},
	{wire.KeyTxnOffsetCommit, "Group", access.Read, access.Group, 0},
	{wire.KeyTxnOffsetCommit, "Topics", access.Read, access.Topic, 0},
	{wire.KeyDescribeACLs, "", access.Describe, access.Cluster, security},
	{wire.KeyCreateACLs, "", access.Alter, access.Cluster, security},
	{wire.KeyDeleteACLs, "", access.Alter, access.Cluster, security},
	{wire.KeyDescribeConfigs, "Topics", access.DescribeConfigs, access.Topic, 0},
	{wire.KeyDescribeConfigs, "Groups", access.DescribeConfigs, access.Group, 0},
	{wire.KeyDescribeConfigs, "", access.DescribeConfigs, access.Cluster, 0},
	{wire.KeyAlterConfigs, "Topics", access.AlterConfigs, access.Topic, 0},
	{wire.KeyAlterConfigs, "NamedGroups", access.Read, access.Group, 0}, // To list a group in retention.groups.
	{wire.KeyAlterConfigs, "Groups", access.AlterConfigs, access.Group, 0},
	{wire.KeyAlterConfigs, "DeadLetters", access.Alter, access.Cluster, 0}, // To set a share group's dead letter topic.
	{wire.KeyAlterConfigs, "", access.AlterConfigs, access.Cluster, 0},
	{wire.KeyAlterConfigs, "Security", access.Alter, access.Cluster, security}, // For the keys of config.IsSecurity.
	{wire.KeyAlterReplicaLogDirs, "", access.Alter, access.Cluster, 0},
	{wire.KeyDescribeLogDirs, "", access.Describe, access.Cluster, 0},
	{wire.KeyCreatePartitions, "Topics", access.Alter, access.Topic, 0},
	{wire.KeyCreateDelegationToken, "", noOperation, 0, 0}, // Delegation tokens are not supported.
	{wire.KeyRenewDelegationToken, "", noOperation, 0, 0},
	{wire.KeyExpireDelegationToken, "", noOperation, 0, 0},
	{wire.KeyDescribeDelegationToken, "", noOperation, 0, 0},
	{wire.KeyDeleteGroups, "Groups", access.Delete, access.Group, 0},
	{wire.KeyDeleteGroups, "AcceptGroup", access.Read, access.Group, 0}, // For `holdfast group accept`.
	{wire.KeyDeleteGroups, "Accepted", access.Read, access.Topic, 0},
	{wire.KeyElectLeaders, "", access.Alter, access.Cluster, 0},
	{wire.KeyIncrementalAlterConfigs, "Topics", access.AlterConfigs, access.Topic, 0},
	{wire.KeyIncrementalAlterConfigs, "NamedGroups", access.Read, access.Group, 0}, // To list a group in retention.groups.
	{wire.KeyIncrementalAlterConfigs, "Groups", access.AlterConfigs, access.Group, 0},
	// To set a share group's dead letter topic.
	{wire.KeyIncrementalAlterConfigs, "DeadLetters", access.Alter, access.Cluster, 0},
	{wire.KeyIncrementalAlterConfigs, "", access.AlterConfigs, access.Cluster, 0},
	{wire.KeyIncrementalAlterConfigs, "Security", access.Alter, access.Cluster, security}, // For the keys of config.IsSecurity.
	{wire.KeyAlterPartitionAssignments, "", access.Alter, access.Cluster, 0},
	{wire.KeyListPartitionReassignments, "", access.Describe, access.Cluster, 0},
	{wire.KeyOffsetDelete, "Group", access.Delete, access.Group, 0},
	{wire.KeyOffsetDelete, "Topics", access.Read, access.Topic, 0},
	{wire.KeyDescribeClientQuotas, "", access.DescribeConfigs, access.Cluster, 0},
	{wire.KeyAlterClientQuotas, "", access.AlterConfigs, access.Cluster, guarded},
	{wire.KeyDescribeUserSCRAMCredentials, "", access.Describe, access.Cluster, security},
	{wire.KeyAlterUserSCRAMCredentials, "", access.Alter, access.Cluster, security},
	{wire.KeyDescribeQuorum, "", access.Describe, access.Cluster, 0},
	{wire.KeyUpdateFeatures, "", access.Alter, access.Cluster, 0},
	{wire.KeyDescribeCluster, "", access.Describe, access.Cluster, 0}, // For status reports and authorized operations.
	{wire.KeyDescribeCluster, "Link", access.Alter, access.Cluster, security},
	{wire.KeyDescribeCluster, "Archive", access.Alter, access.Cluster, security},
	{wire.KeyDescribeCluster, "Promote", access.Alter, access.Cluster, 0},
	{wire.KeyDescribeProducers, "Topics", access.Read, access.Topic, 0},
	{wire.KeyUnregisterBroker, "", access.Alter, access.Cluster, 0},
	{wire.KeyDescribeTransactions, "TransactionalIDs", access.Describe, access.TransactionalID, 0},
	{wire.KeyDescribeTransactions, "Topics", access.Describe, access.Topic, 0}, // To see the topics in the response.
	{wire.KeyListTransactions, "", access.Describe, access.TransactionalID, 0},
	{wire.KeyConsumerGroupHeartbeat, "Group", access.Read, access.Group, 0},
	{wire.KeyConsumerGroupHeartbeat, "Topics", access.Describe, access.Topic, 0},
	{wire.KeyConsumerGroupDescribe, "Groups", access.Describe, access.Group, 0},
	{wire.KeyConsumerGroupDescribe, "Topics", access.Describe, access.Topic, 0},
	{wire.KeyGetTelemetrySubscriptions, "", noOperation, 0, 0},
	{wire.KeyPushTelemetry, "", noOperation, 0, 0},
	{wire.KeyListConfigResources, "", access.DescribeConfigs, access.Cluster, 0},
	{wire.KeyDescribeTopicPartitions, "Topics", access.Describe, access.Topic, 0},
	{wire.KeyShareGroupHeartbeat, "Group", access.Read, access.Group, 0},
	{wire.KeyShareGroupHeartbeat, "Topics", access.Describe, access.Topic, 0},
	{wire.KeyShareGroupDescribe, "Groups", access.Describe, access.Group, 0},
	{wire.KeyShareGroupDescribe, "Topics", access.Describe, access.Topic, 0},
	{wire.KeyShareFetch, "Group", access.Read, access.Group, 0},
	{wire.KeyShareFetch, "Topics", access.Read, access.Topic, 0},
	{wire.KeyShareAcknowledge, "Group", access.Read, access.Group, 0},
	{wire.KeyShareAcknowledge, "Topics", access.Read, access.Topic, 0},
	{wire.KeyStreamsGroupHeartbeat, "Group", access.Read, access.Group, 0},
	{wire.KeyStreamsGroupHeartbeat, "Topics", access.Describe, access.Topic, 0},
	{wire.KeyStreamsGroupDescribe, "Groups", access.Describe, access.Group, 0},
	{wire.KeyStreamsGroupDescribe, "Topics", access.Describe, access.Topic, 0},
	{wire.KeyDescribeShareGroupOffsets, "Groups", access.Describe, access.Group, 0},
	{wire.KeyDescribeShareGroupOffsets, "Topics", access.Describe, access.Topic, 0},
	{wire.KeyAlterShareGroupOffsets, "Group", access.Read, access.Group, 0},
	{wire.KeyAlterShareGroupOffsets, "Topics", access.Read, access.Topic, 0},
	{wire.KeyDeleteShareGroupOffsets, "Group", access.Delete, access.Group, 0},
	{wire.KeyDeleteShareGroupOffsets, "Topics", access.Read, access.Topic, 0},
}

// permissionsByAPI holds the rows of the permission table, indexed by API key.
var permissionsByAPI = func() (by [apiKeys][]permission) {
	for _, x := range permissions {
		by[x.api] = append(by[x.api], x)
	}
	return by
}()

// permissionFor returns the row of the permission table for a field of a request. The row must exist.
func permissionFor(key kafka.APIKey, field string) *permission {
	for i := range permissionsByAPI[key] {
		if x := &permissionsByAPI[key][i]; x.field == field {
			return x
		}
	}
	invariant.Check(false, "no row for field %q of API %d in the table of rights", field, key)
	return nil
}

// refusal returns the error code for a client that lacks this permission.
func (x *permission) refusal() kafka.ErrorCode {
	switch x.resource {
	case access.Topic:
		return kafka.ErrTopicAuthorizationFailed
	case access.Group:
		return kafka.ErrGroupAuthorizationFailed
	case access.TransactionalID:
		return kafka.ErrTransactionalIDAuthorizationFailed
	}
	return kafka.ErrClusterAuthorizationFailed
}
