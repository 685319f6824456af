package api

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// handler is one row of the table of APIs.
type handler struct {
	key      kafka.APIKey
	min, max int16 // versions that are accepted
	// advertised is the lowest version that ApiVersions names, when it is below
	// min: old clients look at it and never send it.
	advertised int16
	hidden     bool // answered, and advertised only to the clients that are offered telemetry
	order      Order
	begin      func(*API, *Request) (*Reply, Pending)
}

// served is every API that this broker serves, by key.
//
//lint:table
func served() []handler {
	return []handler{
		// librdkafka decides about compression by seeing Produce version 0.
		{key: wire.KeyProduce, min: 3, max: 13, advertised: 0, order: Overlaps, begin: (*API).produce},
		{key: wire.KeyFetch, min: 4, max: 18, advertised: 4, order: Parks, begin: (*API).fetch},
		{key: wire.KeyListOffsets, min: 0, max: 11, advertised: 0, order: Follows, begin: (*API).listOffsets},
		{key: wire.KeyMetadata, min: 0, max: 13, advertised: 0, order: Overlaps, begin: (*API).metadata},
		{key: wire.KeyOffsetCommit, min: 0, max: 10, advertised: 0, order: Overlaps, begin: (*API).offsetCommit},
		{key: wire.KeyOffsetFetch, min: 0, max: 10, advertised: 0, order: Overlaps, begin: (*API).offsetFetch},
		{key: wire.KeyFindCoordinator, min: 0, max: 6, advertised: 0, order: Overlaps, begin: (*API).findCoordinator},
		{key: wire.KeyJoinGroup, min: 0, max: 9, advertised: 0, order: Parks, begin: (*API).joinGroup},
		{key: wire.KeyHeartbeat, min: 0, max: 4, advertised: 0, order: Overlaps, begin: (*API).heartbeat},
		{key: wire.KeyLeaveGroup, min: 0, max: 5, advertised: 0, order: Overlaps, begin: (*API).leaveGroup},
		{key: wire.KeySyncGroup, min: 0, max: 5, advertised: 0, order: Parks, begin: (*API).syncGroup},
		{key: wire.KeyDescribeGroups, min: 0, max: 6, advertised: 0, order: Overlaps, begin: (*API).describeGroups},
		{key: wire.KeyListGroups, min: 0, max: 5, advertised: 0, order: Overlaps, begin: (*API).listGroups},
		{key: wire.KeySASLHandshake, min: 0, max: 1, advertised: 0, order: Overlaps, begin: (*API).saslHandshake},
		{key: wire.KeyApiVersions, min: 0, max: 5, advertised: 0, order: Overlaps, begin: (*API).apiVersions},
		{key: wire.KeyCreateTopics, min: 0, max: 7, advertised: 0, order: Alone, begin: (*API).createTopics},
		{key: wire.KeyDeleteTopics, min: 0, max: 6, advertised: 0, order: Alone, begin: (*API).deleteTopics},
		{key: wire.KeyDeleteRecords, min: 0, max: 2, advertised: 0, order: Alone, begin: (*API).deleteRecords},
		{key: wire.KeyInitProducerID, min: 0, max: 5, advertised: 0, order: Overlaps, begin: (*API).initProducerID},
		{key: wire.KeyOffsetForLeaderEpoch, min: 0, max: 4, advertised: 0, order: Overlaps, begin: (*API).offsetForLeaderEpoch},
		{key: wire.KeyAddPartitionsToTxn, min: 0, max: 3, advertised: 0, order: Alone, begin: txnHandler(txnCall.addPartitions)},
		{key: wire.KeyAddOffsetsToTxn, min: 0, max: 4, advertised: 0, order: Alone, begin: txnHandler(txnCall.addOffsets)},
		{key: wire.KeyEndTxn, min: 0, max: 5, advertised: 0, order: Alone, begin: txnHandler(txnCall.endTxn)},
		{key: wire.KeyWriteTxnMarkers, min: 1, max: 2, advertised: 1, order: Alone, begin: txnHandler(txnCall.writeMarkers)},
		{key: wire.KeyTxnOffsetCommit, min: 0, max: 6, advertised: 0, order: Alone, begin: txnHandler(txnCall.commitOffsets)},
		{key: wire.KeyDescribeACLs, min: 1, max: 3, advertised: 1, order: Overlaps, begin: (*API).describeACLs},
		{key: wire.KeyCreateACLs, min: 1, max: 3, advertised: 1, order: Alone, begin: (*API).createACLs},
		{key: wire.KeyDeleteACLs, min: 1, max: 3, advertised: 1, order: Alone, begin: (*API).deleteACLs},
		{key: wire.KeyDescribeConfigs, min: 0, max: 4, advertised: 0, order: Overlaps, begin: (*API).describeConfigs},
		{key: wire.KeyAlterConfigs, min: 0, max: 2, advertised: 0, order: Alone, begin: (*API).alterConfigs},
		{key: wire.KeyAlterReplicaLogDirs, min: 1, max: 2, advertised: 1, order: Alone, begin: (*API).alterReplicaLogDirs},
		{key: wire.KeyDescribeLogDirs, min: 0, max: 5, advertised: 0, order: Overlaps, begin: (*API).describeLogDirs},
		{key: wire.KeySASLAuthenticate, min: 0, max: 2, advertised: 0, order: Overlaps, begin: (*API).saslAuthenticate},
		{key: wire.KeyCreatePartitions, min: 0, max: 3, advertised: 0, order: Alone, begin: (*API).createPartitions},
		{key: wire.KeyDeleteGroups, min: 0, max: 3, advertised: 0, order: Alone, begin: (*API).deleteGroups},
		{key: wire.KeyCreateDelegationToken, min: 1, max: 3, advertised: 1, order: Alone, begin: (*API).createToken},
		{key: wire.KeyRenewDelegationToken, min: 1, max: 2, advertised: 1, order: Alone, begin: (*API).renewToken},
		{key: wire.KeyExpireDelegationToken, min: 1, max: 2, advertised: 1, order: Alone, begin: (*API).expireToken},
		{key: wire.KeyDescribeDelegationToken, min: 1, max: 3, advertised: 1, order: Overlaps, begin: (*API).describeTokens},
		{key: wire.KeyElectLeaders, min: 0, max: 2, advertised: 0, order: Alone, begin: (*API).electLeaders},
		{key: wire.KeyIncrementalAlterConfigs, min: 0, max: 1, advertised: 0, order: Alone, begin: (*API).incrementalAlterConfigs},
		{key: wire.KeyOffsetDelete, min: 0, max: 0, advertised: 0, order: Alone, begin: (*API).offsetDelete},
		{key: wire.KeyAlterPartitionAssignments, min: 0, max: 1, advertised: 0, order: Alone, begin: (*API).alterReassignments},
		{key: wire.KeyListPartitionReassignments, min: 0, max: 0, advertised: 0, order: Overlaps, begin: (*API).listReassignments},
		{key: wire.KeyDescribeClientQuotas, min: 0, max: 1, advertised: 0, order: Overlaps, begin: (*API).describeClientQuotas},
		{key: wire.KeyAlterClientQuotas, min: 0, max: 1, advertised: 0, order: Alone, begin: (*API).alterClientQuotas},
		{key: wire.KeyDescribeUserSCRAMCredentials, min: 0, max: 0, advertised: 0, order: Overlaps, begin: (*API).describeSCRAM},
		{key: wire.KeyAlterUserSCRAMCredentials, min: 0, max: 0, advertised: 0, order: Alone, begin: (*API).alterSCRAM},
		{key: wire.KeyDescribeQuorum, min: 0, max: 2, advertised: 0, order: Overlaps, begin: (*API).describeQuorum},
		{key: wire.KeyUpdateFeatures, min: 0, max: 2, advertised: 0, order: Alone, begin: (*API).updateFeatures},
		{key: wire.KeyDescribeCluster, min: 0, max: 2, advertised: 0, order: Overlaps, begin: (*API).describeCluster},
		{key: wire.KeyDescribeProducers, min: 0, max: 0, advertised: 0, order: Overlaps, begin: (*API).describeProducers},
		{key: wire.KeyUnregisterBroker, min: 0, max: 0, advertised: 0, order: Alone, begin: (*API).unregisterBroker},
		{key: wire.KeyDescribeTransactions, min: 0, max: 0, advertised: 0, order: Overlaps, begin: txnHandler(txnCall.describe)},
		{key: wire.KeyListTransactions, min: 0, max: 2, advertised: 0, order: Overlaps, begin: txnHandler(txnCall.list)},
		{key: wire.KeyConsumerGroupHeartbeat, min: 0, max: 1, advertised: 0, order: Overlaps, begin: (*API).consumerGroupHeartbeat},
		{key: wire.KeyConsumerGroupDescribe, min: 0, max: 1, advertised: 0, order: Overlaps, begin: consumerGroupDescribe},
		{key: wire.KeyGetTelemetrySubscriptions, min: 0, max: 0, hidden: true, order: Overlaps, begin: (*API).getTelemetrySubscriptions},
		{key: wire.KeyPushTelemetry, min: 0, max: 0, hidden: true, order: Overlaps, begin: (*API).pushTelemetry},
		{key: wire.KeyListConfigResources, min: 0, max: 1, advertised: 0, order: Overlaps, begin: (*API).listConfigResources},
		{key: wire.KeyDescribeTopicPartitions, min: 0, max: 0, advertised: 0, order: Overlaps, begin: (*API).describeTopicPartitions},
		{key: wire.KeyShareGroupHeartbeat, min: 1, max: 1, advertised: 1, order: Overlaps, begin: shareGroupHeartbeat},
		{key: wire.KeyShareGroupDescribe, min: 1, max: 1, advertised: 1, order: Overlaps, begin: shareGroupDescribe},
		{key: wire.KeyShareFetch, min: 1, max: 2, advertised: 1, order: Parks, begin: shareFetch},
		{key: wire.KeyShareAcknowledge, min: 1, max: 2, advertised: 1, order: Overlaps, begin: shareAcknowledge},
		{key: wire.KeyStreamsGroupHeartbeat, min: 0, max: 1, advertised: 0, order: Overlaps, begin: (*API).streamsGroupHeartbeat},
		{key: wire.KeyStreamsGroupDescribe, min: 0, max: 1, advertised: 0, order: Overlaps, begin: streamsGroupDescribe},
		{key: wire.KeyDescribeShareGroupOffsets, min: 0, max: 1, advertised: 0, order: Overlaps, begin: describeShareOffsets},
		{key: wire.KeyAlterShareGroupOffsets, min: 0, max: 0, advertised: 0, order: Alone, begin: alterShareOffsets},
		{key: wire.KeyDeleteShareGroupOffsets, min: 0, max: 0, advertised: 0, order: Alone, begin: deleteShareOffsets},
	}
}

// Versions are the versions of one request that a broker answers.
type Versions struct {
	Key      kafka.APIKey
	Min, Max int16
	// Advertised is the lowest version that ApiVersions names. It leaves a Hidden request out.
	Advertised int16
	Hidden     bool
}

// Served lists the requests of Kafka's protocol that a broker answers, for the manual.
func Served() []Versions {
	var list []Versions
	for _, h := range served() {
		list = append(list, Versions{Key: h.key, Min: h.min, Max: h.max, Advertised: h.advertised, Hidden: h.hidden})
	}
	return list
}
