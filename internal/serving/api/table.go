package api

// This file declares everything that a client can ask of a broker: first Kafka's requests, and then Holdfast's own operations.
// table_rows.go explains the columns, and dispatch.go applies them.

import (
	"holdfast/internal/coordinator/streamstopology"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/erasure"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/operation"
	"holdfast/internal/protocol/schema"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/access"
	"holdfast/internal/serving/auditevents"
	"holdfast/internal/serving/drop"
)

// These are the reasons why many requests are not audited.
const (
	appends       = "it adds records, and removes none"
	askedByBroker = "the broker that the client has asked audits it"
	consumption   = "it is a consumer's ordinary progress"
	membership    = "members come and go all the time, and no offset changes"
	transactional = "it is a producer's ordinary work, on its own transactions"
	unsupported   = "it is always refused"
)

// served lists Kafka's requests. The permissions match those of Apache Kafka's StandardAuthorizer.
//
//lint:table
func served() []handler {
	return []handler{
		// librdkafka decides about compression by seeing Produce version 0.
		{key: wire.KeyProduce, min: 3, max: 13, advertisesZero: true, order: Overlaps, runs: atLeader, audit: unaudited(appends),
			begin: (*API).produce, needs: []permission{
				{"Topics", access.Write, access.Topic, 0},
				{"TransactionID", access.Write, access.TransactionalID, 0},
			}},
		{key: wire.KeyFetch, min: 4, max: 18, order: Parks, runs: atLeader, audit: reads, begin: (*API).fetch,
			needs: []permission{{"Topics", access.Read, access.Topic, 0}}},
		{key: wire.KeyListOffsets, max: 11, order: Follows, runs: atLeader, audit: reads, begin: (*API).listOffsets,
			needs: []permission{{"Topics", access.Describe, access.Topic, 0}}},
		{key: wire.KeyMetadata, max: 13, order: Overlaps, runs: atAnyBroker, audit: byCommand, begin: (*API).metadata,
			needs: []permission{
				{"Topics", access.Describe, access.Topic, 0},
				{"AllowAutoTopicCreation", access.Create, access.Topic, clusterwide},
				{"IncludeClusterAuthorizedOperations", access.Describe, access.Cluster, 0},
			}},
		{key: wire.KeyOffsetCommit, max: 10, order: Overlaps, runs: atCoordinator, audit: events(isReset, (*API).resetEvents),
			handle: takes((*API).offsetCommit), needs: []permission{
				{"Group", access.Read, access.Group, 0},
				{"Topics", access.Read, access.Topic, 0},
			}},
		{key: wire.KeyOffsetFetch, max: 10, order: Overlaps, runs: atCoordinator, audit: reads, begin: (*API).offsetFetch,
			needs: []permission{
				{"Groups", access.Describe, access.Group, 0},
				{"Topics", access.Describe, access.Topic, 0},
			}},
		{key: wire.KeyFindCoordinator, max: 6, order: Overlaps, runs: atAnyBroker, audit: reads, begin: (*API).findCoordinator,
			needs: []permission{
				{"Groups", access.Describe, access.Group, 0},
				{"TransactionalIDs", access.Describe, access.TransactionalID, 0},
			}},
		{key: wire.KeyJoinGroup, max: 9, order: Parks, runs: atCoordinator, audit: unaudited(membership), begin: (*API).joinGroup,
			needs: []permission{{"Group", access.Read, access.Group, 0}}},
		{key: wire.KeyHeartbeat, max: 4, order: Overlaps, runs: atCoordinator, audit: unaudited(membership), begin: (*API).heartbeat,
			needs: []permission{{"Group", access.Read, access.Group, 0}}},
		{key: wire.KeyLeaveGroup, max: 5, order: Overlaps, runs: atCoordinator, audit: unaudited(membership), begin: (*API).leaveGroup,
			needs: []permission{{"Group", access.Read, access.Group, 0}}},
		{key: wire.KeySyncGroup, max: 5, order: Parks, runs: atCoordinator, audit: unaudited(membership), begin: (*API).syncGroup,
			needs: []permission{{"Group", access.Read, access.Group, 0}}},
		{key: wire.KeyDescribeGroups, max: 6, order: Overlaps, runs: atCoordinator, audit: reads, begin: (*API).describeGroups,
			needs: []permission{{"Groups", access.Describe, access.Group, 0}}},
		{key: wire.KeyListGroups, max: 5, order: Overlaps, runs: atThisBroker, audit: reads, begin: (*API).listGroups,
			needs: []permission{{"", access.Describe, access.Group, clusterwide}}},
		{key: wire.KeySASLHandshake, max: 1, order: Overlaps, runs: atThisBroker, audit: reads, begin: (*API).saslHandshake},
		{key: wire.KeyApiVersions, max: 5, order: Overlaps, runs: atThisBroker, audit: reads, begin: (*API).apiVersions},
		{key: wire.KeyCreateTopics, max: 7, order: Alone, runs: atController, audit: byCommand, handle: takes((*API).createTopics),
			needs: []permission{
				{"Topics", access.Create, access.Topic, clusterwide},
				{"Configs", access.DescribeConfigs, access.Topic, 0}, // To see the configs in the response.
				{"NamedGroups", access.Read, access.Group, 0},        // To list a group in retention.groups.
			}},
		{key: wire.KeyDeleteTopics, max: 6, order: Alone, runs: atController, audit: byCommand, handle: takes((*API).deleteTopics),
			needs: []permission{
				{"Topics", access.Delete, access.Topic, clusterwide},
				{"Names", access.Describe, access.Topic, 0}, // To see the topic names in the response.
			}},
		{key: wire.KeyDeleteRecords, max: 2, order: Alone, runs: atLeader, audit: always(auditevents.ForTrim),
			handle: takes((*API).deleteRecords), needs: []permission{
				{"Topics", access.Delete, access.Topic, 0},
				{"Force", access.Alter, access.Cluster, 0},
			}},
		{key: wire.KeyInitProducerID, max: 5, order: Overlaps, runs: atCoordinator, audit: unaudited(transactional),
			begin: (*API).initProducerID, needs: []permission{
				{"", access.IdempotentWrite, access.Cluster, anyTopicWriter},
				{"TransactionalID", access.Write, access.TransactionalID, 0},
			}},
		{key: wire.KeyOffsetForLeaderEpoch, max: 4, order: Overlaps, runs: atLeader, audit: reads, begin: (*API).offsetForLeaderEpoch,
			needs: []permission{{"Topics", access.Describe, access.Topic, 0}}},
		{key: wire.KeyAddPartitionsToTxn, max: 3, order: Alone, runs: atCoordinator, audit: unaudited(transactional),
			begin: txnHandler(txnCall.addPartitions), needs: []permission{
				{"TransactionalID", access.Write, access.TransactionalID, 0},
				{"Topics", access.Write, access.Topic, 0},
			}},
		{key: wire.KeyAddOffsetsToTxn, max: 4, order: Alone, runs: atCoordinator, audit: unaudited(transactional),
			begin: txnHandler(txnCall.addOffsets), needs: []permission{
				{"TransactionalID", access.Write, access.TransactionalID, 0},
				{"Group", access.Read, access.Group, 0},
			}},
		{key: wire.KeyEndTxn, max: 5, order: Alone, runs: atCoordinator, audit: unaudited(transactional),
			begin: txnHandler(txnCall.endTxn), needs: []permission{{"TransactionalID", access.Write, access.TransactionalID, 0}}},
		{key: wire.KeyWriteTxnMarkers, min: 1, max: 2, order: Alone, runs: atLeader,
			audit: byHandler("only it learns the transactional id"), begin: txnHandler(txnCall.writeMarkers),
			needs: []permission{{"", access.Alter, access.Cluster, 0}}},
		{key: wire.KeyTxnOffsetCommit, max: 6, order: Alone, runs: atCoordinator, audit: unaudited(transactional),
			begin: txnHandler(txnCall.commitOffsets), needs: []permission{
				{"TransactionalID", access.Write, access.TransactionalID, 0},
				{"Group", access.Read, access.Group, 0},
				{"Topics", access.Read, access.Topic, 0},
			}},
		{key: wire.KeyDescribeACLs, min: 1, max: 3, order: Overlaps, runs: atAnyBroker, audit: reads, begin: (*API).describeACLs,
			needs: []permission{{"", access.Describe, access.Cluster, security}}},
		{key: wire.KeyCreateACLs, min: 1, max: 3, order: Alone, runs: atController, audit: byCommand, begin: (*API).createACLs,
			needs: []permission{{"", access.Alter, access.Cluster, security}}},
		{key: wire.KeyDeleteACLs, min: 1, max: 3, order: Alone, runs: atController, audit: byCommand, begin: (*API).deleteACLs,
			needs: []permission{{"", access.Alter, access.Cluster, security}}},
		{key: wire.KeyDescribeConfigs, max: 4, order: Overlaps, runs: atAnyBroker, audit: reads, begin: (*API).describeConfigs,
			needs: []permission{
				{"Topics", access.DescribeConfigs, access.Topic, 0},
				{"Groups", access.DescribeConfigs, access.Group, 0},
				{"", access.DescribeConfigs, access.Cluster, 0},
			}},
		{key: wire.KeyAlterConfigs, max: 2, order: Alone, runs: atController, audit: byCommand, begin: (*API).alterConfigs,
			needs: []permission{
				{"Topics", access.AlterConfigs, access.Topic, 0},
				{"NamedGroups", access.Read, access.Group, 0}, // To list a group in retention.groups.
				{"Groups", access.AlterConfigs, access.Group, 0},
				{"DeadLetters", access.Alter, access.Cluster, 0}, // To set a share group's dead letter topic.
				{"", access.AlterConfigs, access.Cluster, 0},
				{"Security", access.Alter, access.Cluster, security}, // For the keys of config.IsSecurity.
			}},
		{key: wire.KeyAlterReplicaLogDirs, min: 1, max: 2, order: Alone, runs: atThisBroker,
			audit: unaudited("a broker has one data directory, so nothing moves"), begin: (*API).alterReplicaLogDirs,
			needs: []permission{{"", access.Alter, access.Cluster, 0}}},
		{key: wire.KeyDescribeLogDirs, max: 5, order: Overlaps, runs: atThisBroker, audit: reads, begin: (*API).describeLogDirs,
			needs: []permission{{"", access.Describe, access.Cluster, 0}}},
		{key: wire.KeySASLAuthenticate, max: 2, order: Overlaps, runs: atThisBroker, audit: byHandler("only failed logins are audited"),
			begin: (*API).saslAuthenticate},
		{key: wire.KeyCreatePartitions, max: 3, order: Alone, runs: atController, audit: byCommand, begin: (*API).createPartitions,
			needs: []permission{{"Topics", access.Alter, access.Topic, 0}}},
		{key: wire.KeyDeleteGroups, max: 3, order: Alone, runs: atCoordinator, audit: always(auditevents.ForGroupDeletion),
			handle: takes((*API).deleteGroups), needs: []permission{{"Groups", access.Delete, access.Group, 0}}},
		{key: wire.KeyCreateDelegationToken, min: 1, max: 3, order: Alone, runs: atAnyBroker, audit: unaudited(unsupported),
			begin: (*API).createToken},
		{key: wire.KeyRenewDelegationToken, min: 1, max: 2, order: Alone, runs: atAnyBroker, audit: unaudited(unsupported),
			begin: (*API).renewToken},
		{key: wire.KeyExpireDelegationToken, min: 1, max: 2, order: Alone, runs: atAnyBroker, audit: unaudited(unsupported),
			begin: (*API).expireToken},
		{key: wire.KeyDescribeDelegationToken, min: 1, max: 3, order: Overlaps, runs: atAnyBroker, audit: reads,
			begin: (*API).describeTokens},
		{key: wire.KeyElectLeaders, max: 2, order: Alone, runs: atController, audit: byCommand, handle: takes((*API).electLeaders),
			needs: []permission{{"", access.Alter, access.Cluster, 0}}},
		{key: wire.KeyIncrementalAlterConfigs, max: 1, order: Alone, runs: atController, audit: byCommand,
			begin: (*API).incrementalAlterConfigs, needs: []permission{
				{"Topics", access.AlterConfigs, access.Topic, 0},
				{"NamedGroups", access.Read, access.Group, 0}, // To list a group in retention.groups.
				{"Groups", access.AlterConfigs, access.Group, 0},
				{"DeadLetters", access.Alter, access.Cluster, 0}, // To set a share group's dead letter topic.
				{"", access.AlterConfigs, access.Cluster, 0},
				{"Security", access.Alter, access.Cluster, security}, // For the keys of config.IsSecurity.
			}},
		{key: wire.KeyOffsetDelete, max: 0, order: Alone, runs: atCoordinator, audit: always(auditevents.ForOffsetDeletion),
			handle: takes((*API).offsetDelete), needs: []permission{
				{"Group", access.Delete, access.Group, 0},
				{"Topics", access.Read, access.Topic, 0},
			}},
		{key: wire.KeyAlterPartitionAssignments, max: 1, order: Alone, runs: atController, audit: byCommand,
			handle: takes((*API).alterReassignments), needs: []permission{{"", access.Alter, access.Cluster, 0}}},
		{key: wire.KeyListPartitionReassignments, max: 0, order: Overlaps, runs: atAnyBroker, audit: reads,
			begin: (*API).listReassignments, needs: []permission{{"", access.Describe, access.Cluster, 0}}},
		{key: wire.KeyDescribeClientQuotas, max: 1, order: Overlaps, runs: atAnyBroker, audit: reads,
			begin: (*API).describeClientQuotas, needs: []permission{{"", access.DescribeConfigs, access.Cluster, 0}}},
		{key: wire.KeyAlterClientQuotas, max: 1, order: Alone, runs: atController, audit: byCommand, begin: (*API).alterClientQuotas,
			needs: []permission{{"", access.AlterConfigs, access.Cluster, guarded}}},
		{key: wire.KeyDescribeUserSCRAMCredentials, max: 0, order: Overlaps, runs: atAnyBroker, audit: reads,
			begin: (*API).describeSCRAM, needs: []permission{{"", access.Describe, access.Cluster, security}}},
		{key: wire.KeyAlterUserSCRAMCredentials, max: 0, order: Alone, runs: atController, audit: byCommand, begin: (*API).alterSCRAM,
			needs: []permission{{"", access.Alter, access.Cluster, security}}},
		{key: wire.KeyDescribeQuorum, max: 2, order: Overlaps, runs: atController, audit: reads, begin: (*API).describeQuorum,
			needs: []permission{{"", access.Describe, access.Cluster, 0}}},
		{key: wire.KeyUpdateFeatures, max: 2, order: Alone, runs: atController, audit: byCommand, begin: (*API).updateFeatures,
			needs: []permission{{"", access.Alter, access.Cluster, 0}}},
		{key: wire.KeyDescribeCluster, max: 2, order: Overlaps, runs: atAnyBroker, audit: reads, handle: takes((*API).describeCluster),
			needs: []permission{
				{"", access.Describe, access.Cluster, 0}, // To see the authorized operations.
			}},
		{key: wire.KeyDescribeProducers, max: 0, order: Overlaps, runs: atLeader, audit: reads, begin: (*API).describeProducers,
			needs: []permission{{"Topics", access.Read, access.Topic, 0}}},
		{key: wire.KeyUnregisterBroker, max: 0, order: Alone, runs: atController, audit: byCommand, begin: (*API).unregisterBroker,
			needs: []permission{{"", access.Alter, access.Cluster, 0}}},
		{key: wire.KeyDescribeTransactions, max: 0, order: Overlaps, runs: atCoordinator, audit: reads,
			begin: txnHandler(txnCall.describe), needs: []permission{
				{"TransactionalIDs", access.Describe, access.TransactionalID, 0},
				{"Topics", access.Describe, access.Topic, 0}, // To see the topics in the response.
			}},
		{key: wire.KeyListTransactions, max: 2, order: Overlaps, runs: atThisBroker, audit: reads, begin: txnHandler(txnCall.list),
			needs: []permission{{"", access.Describe, access.TransactionalID, 0}}},
		{key: wire.KeyConsumerGroupHeartbeat, max: 1, order: Overlaps, runs: atCoordinator, audit: unaudited(membership),
			begin: (*API).consumerGroupHeartbeat, needs: []permission{
				{"Group", access.Read, access.Group, 0},
				{"Topics", access.Describe, access.Topic, 0},
			}},
		{key: wire.KeyConsumerGroupDescribe, max: 1, order: Overlaps, runs: atCoordinator, audit: reads, begin: consumerGroupDescribe,
			needs: []permission{
				{"Groups", access.Describe, access.Group, 0},
				{"Topics", access.Describe, access.Topic, 0},
			}},
		{key: wire.KeyGetTelemetrySubscriptions, max: 0, hidden: true, order: Overlaps, runs: atThisBroker, audit: reads,
			begin: (*API).getTelemetrySubscriptions},
		{key: wire.KeyPushTelemetry, max: 0, hidden: true, order: Overlaps, runs: atThisBroker,
			audit: unaudited("it only updates statistics in memory"), begin: (*API).pushTelemetry},
		{key: wire.KeyListConfigResources, max: 1, order: Overlaps, runs: atAnyBroker, audit: reads, begin: (*API).listConfigResources,
			needs: []permission{{"", access.DescribeConfigs, access.Cluster, 0}}},
		{key: wire.KeyDescribeTopicPartitions, max: 0, order: Overlaps, runs: atAnyBroker, audit: reads,
			begin: (*API).describeTopicPartitions, needs: []permission{{"Topics", access.Describe, access.Topic, 0}}},
		{key: wire.KeyShareGroupHeartbeat, min: 1, max: 1, order: Overlaps, runs: atCoordinator, audit: unaudited(membership),
			begin: shareGroupHeartbeat, needs: []permission{
				{"Group", access.Read, access.Group, 0},
				{"Topics", access.Describe, access.Topic, 0},
			}},
		{key: wire.KeyShareGroupDescribe, min: 1, max: 1, order: Overlaps, runs: atCoordinator, audit: reads, begin: shareGroupDescribe,
			needs: []permission{
				{"Groups", access.Describe, access.Group, 0},
				{"Topics", access.Describe, access.Topic, 0},
			}},
		{key: wire.KeyShareFetch, min: 1, max: 2, order: Parks, runs: atLeader, audit: unaudited(consumption), begin: shareFetch,
			needs: []permission{
				{"Group", access.Read, access.Group, 0},
				{"Topics", access.Read, access.Topic, 0},
			}},
		{key: wire.KeyShareAcknowledge, min: 1, max: 2, order: Overlaps, runs: atLeader, audit: unaudited(consumption),
			begin: shareAcknowledge, needs: []permission{
				{"Group", access.Read, access.Group, 0},
				{"Topics", access.Read, access.Topic, 0},
			}},
		{key: wire.KeyStreamsGroupHeartbeat, max: 1, order: Overlaps, runs: atCoordinator, audit: byCommand,
			begin: (*API).streamsGroupHeartbeat, needs: []permission{
				{"Group", access.Read, access.Group, 0},
				{"Topics", access.Describe, access.Topic, 0},
			}},
		{key: wire.KeyStreamsGroupDescribe, max: 1, order: Overlaps, runs: atCoordinator, audit: reads, begin: streamsGroupDescribe,
			needs: []permission{
				{"Groups", access.Describe, access.Group, 0},
				{"Topics", access.Describe, access.Topic, 0},
			}},
		{key: wire.KeyDescribeShareGroupOffsets, max: 1, order: Overlaps, runs: atCoordinator, audit: reads,
			begin: describeShareOffsets, needs: []permission{
				{"Groups", access.Describe, access.Group, 0},
				{"Topics", access.Describe, access.Topic, 0},
			}},
		{key: wire.KeyAlterShareGroupOffsets, max: 0, order: Alone, runs: atCoordinator, audit: always(auditevents.ForShareReset),
			handle: takes((*API).alterShareOffsets), needs: []permission{
				{"Group", access.Read, access.Group, 0},
				{"Topics", access.Read, access.Topic, 0},
			}},
		{key: wire.KeyDeleteShareGroupOffsets, max: 0, order: Alone, runs: atCoordinator, audit: always(auditevents.ForShareDeletion),
			handle: takes((*API).deleteShareOffsets), needs: []permission{
				{"Group", access.Delete, access.Group, 0},
				{"Topics", access.Read, access.Topic, 0},
			}},
	}
}

// ownOperations lists Holdfast's own operations. A request is taken for the first one that it carries.
//
//lint:table
func ownOperations() []ownOperation {
	describesCluster := permission{op: access.Describe, resource: access.Cluster}
	altersCluster := permission{op: access.Alter, resource: access.Cluster}
	administers := permission{op: access.Alter, resource: access.Cluster, extra: security}
	deletesRecords := permission{op: access.Delete, resource: access.Topic}
	compactedTopic := func(q operation.Compaction) string { return q.Topic }
	return []ownOperation{
		// A chart needs the permission of ListOffsets or OffsetFetch, with which the client could have sampled the offsets itself.
		own(operation.Report, (*API).reportChart, rules[operation.Route, []byte]{
			when: isChart, wait: reportWait, runs: atAnyBroker, audit: reads,
			needs: []need[operation.Route]{
				{permission: permission{op: access.Describe, resource: access.Topic}, on: chartName, when: isChartOfTopic},
				{permission: permission{op: access.Describe, resource: access.Group}, on: chartName, when: isChartOfGroup},
			}}),
		own(operation.Report, (*API).report, rules[operation.Route, []byte]{
			wait: reportWait, runs: atNamedMember, member: memberOfRoute, forward: (*API).forwardReport, audit: reads,
			needs: []need[operation.Route]{{permission: describesCluster}}, onlyBrokers: isInternalRoute}),

		own(mirrorcall.Operation, (*API).callLink, rules[mirrorcall.Call, mirrorcall.Reply]{
			bytesMax: callBytesMax, runs: atAnyBroker, audit: byCommand, events: auditevents.ForMirrorCall,
			needs: []need[mirrorcall.Call]{
				{permission: altersCluster, orSecret: true},
				{permission: administers, when: func(c mirrorcall.Call) bool { return c.Kind.Permission() != mirrorcall.Operators }},
			},
			onlyBrokers: func(c mirrorcall.Call) bool { return c.Kind.Permission() == mirrorcall.Brokers }}),

		// Whoever may shorten the backup history may preview what that deletes.
		own(archivecall.Operation, (*API).callArchive, rules[archivecall.Call, archivecall.Reply]{
			when:     func(c archivecall.Call) bool { return c.Kind.Permission() == archivecall.Configurers },
			bytesMax: 256, runs: atAnyBroker, audit: byCommand,
			needs: []need[archivecall.Call]{{permission: permission{op: access.AlterConfigs, resource: access.Cluster}}}}),
		// A restore can read any topic, and can create users and ACLs.
		own(archivecall.Operation, (*API).callArchive, rules[archivecall.Call, archivecall.Reply]{
			bytesMax: callBytesMax, runs: atAnyBroker, audit: byCommand, needs: []need[archivecall.Call]{{permission: administers}},
			onlyBrokers: func(c archivecall.Call) bool { return c.Kind.Permission() == archivecall.Brokers }}),

		own(drop.LocalOperation[any](), (*API).localDrops, rules[drop.Call, any]{
			isBetweenBrokers: true, wait: reportWait, runs: atThisBroker, audit: unaudited(askedByBroker)}),
		own(drop.AcceptOperation, (*API).acceptDrops, rules[drop.Call, drop.Report]{
			bytesMax: 8 << 10, wait: reportWait, runs: atAnyBroker, events: auditevents.ForAcceptedDrops,
			needs:       []need[drop.Call]{{permission: describesCluster}, {permission: altersCluster, orSecret: true}},
			onlyBrokers: func(c drop.Call) bool { return c.Accept == nil || c.List != nil || c.Streams != nil || c.Refusals }}),

		own(operation.GetLogLevel, (*API).getLogLevel, rules[kafka.BrokerID, operation.LogLevel]{
			bytesMax: 256, wait: logLevelWait, audit: reads,
			runs: atNamedMember, member: namedMember, forward: forwardLogLevel(operation.GetLogLevel, namedMember),
			needs: []need[kafka.BrokerID]{{permission: permission{op: access.DescribeConfigs, resource: access.Cluster}}}}),
		own(operation.SetLogLevel, (*API).setLogLevel, rules[operation.LogLevelChange, operation.LogLevel]{
			bytesMax: 256, wait: logLevelWait, events: auditevents.ForLogLevel,
			runs: atNamedMember, member: memberOfLevelChange, forward: forwardLogLevel(operation.SetLogLevel, memberOfLevelChange),
			needs: []need[operation.LogLevelChange]{
				{permission: permission{op: access.AlterConfigs, resource: access.Cluster}, orSecret: true},
			}}),

		// The registry also serves HTTP, so it asks for the permissions of each route itself; see schemaRows.
		own(schema.Operation, (*API).callSchemas, rules[schema.Call, schema.Answer]{
			bytesMax: schemaCallBytesMax, runs: atAnyBroker, audit: byHandler("the registry also serves HTTP")}),

		own(erasure.LocalOperation, (*API).eraseLocally, rules[erasure.Call, erasure.Findings]{
			isBetweenBrokers: true, bytesMax: erasureBytesMax, runs: atThisBroker, audit: unaudited(askedByBroker)}),
		own(erasure.Operation, (*API).erase, rules[erasure.Call, erasure.Report]{
			bytesMax: erasureBytesMax, runs: atAnyBroker, events: auditevents.ForErasure,
			needs: []need[erasure.Call]{{permission: deletesRecords, on: func(c erasure.Call) string { return c.Topic }}}}),

		own(operation.Undelete, (*API).undeleteTopic, rules[operation.Undeletion, wire.CreateTopicsResponseTopic]{
			runs: atController, audit: byCommand,
			needs: []need[operation.Undeletion]{
				{permission: altersCluster},
				{permission: permission{op: access.Create, resource: access.Topic, extra: clusterwide},
					on: func(q operation.Undeletion) string { return q.Name }},
			},
			needsByID: []permission{
				{"UndeleteDeleted", access.Delete, access.Topic, clusterwide},
				{"UndeleteRecords", access.Read, access.Topic, 0},
			}}),
		own(operation.Purge, (*API).purgeTopics, rules[[]kafka.TopicID, []wire.DeleteTopicsResponseTopic]{
			runs: atController, audit: byCommand, needsByID: []permission{{"Purge", access.Delete, access.Topic, clusterwide}}}),

		own(operation.Compact, (*API).compact, rules[operation.Compaction, []operation.CompactionReport]{
			runs: atThisBroker, events: auditevents.ForCompaction,
			needs: []need[operation.Compaction]{{permission: deletesRecords, on: compactedTopic}}}),
		// Whoever may turn compaction on may also estimate its effect.
		own(operation.EstimateCompaction, (*API).estimateCompaction, rules[operation.Compaction, []operation.CompactionReport]{
			runs: atThisBroker, audit: reads,
			needs: []need[operation.Compaction]{
				{permission: deletesRecords, on: compactedTopic, or: &permission{op: access.AlterConfigs, resource: access.Topic}},
			}}),

		own(operation.ForceRecovery, (*API).forceRecovery, rules[operation.Recovery, operation.RecoveryResult]{
			runs: atController, audit: byCommand, needs: []need[operation.Recovery]{{permission: altersCluster}}}),
		own(operation.ContinueWithout, (*API).goOn, rules[operation.Recovery, operation.RecoveryResult]{
			runs: atLeader, events: auditevents.ForContinuing, needs: []need[operation.Recovery]{{permission: altersCluster}}}),
		// The broker secret suffices, because no record changes.
		own(operation.AcceptLosses, (*API).acceptLosses, rules[operation.Losses, operation.None]{
			runs: atController, audit: byCommand, needs: []need[operation.Losses]{{permission: altersCluster, orSecret: true}}}),

		own(operation.Intend, (*API).intend, rules[operation.Intent, operation.None]{
			runs: atController, audit: byCommand, needs: []need[operation.Intent]{{permission: altersCluster}}}),

		// It needs the permissions of StreamsGroupDescribe.
		own(streamstopology.Operation, (*API).streamsTopology, rules[streamstopology.Query, streamstopology.Stored]{
			bytesMax: 256 << 10, wait: groupWait, runs: atCoordinator, audit: reads,
			needs: []need[streamstopology.Query]{
				{permission: permission{op: access.Describe, resource: access.Group},
					on: func(q streamstopology.Query) string { return q.Group }},
			},
			needsByID: []permission{{"Topics", access.Describe, access.Topic, 0}}}),

		// It needs the permissions of a commit, with which the client could skip those records anyway.
		own(operation.AcceptMissed, (*API).acceptMissed, rules[operation.Missed, operation.None]{
			wait: groupWait, runs: atCoordinator, events: auditevents.ForAcceptedGaps,
			needs: []need[operation.Missed]{
				{permission: permission{op: access.Read, resource: access.Group}, on: func(q operation.Missed) string { return q.Group }},
			},
			needsByID: []permission{{"Accepted", access.Read, access.Topic, 0}}}),
	}
}
