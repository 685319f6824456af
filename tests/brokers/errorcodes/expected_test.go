package errorcodes_test

import (
	"slices"
	"strings"
)

// The tables have the names of codes by place. A place is a request's name and the path to a struct of its response,
// because clients handle a code at the top of a response differently from the same code in a partition or a member.

const (
	moved       = " NOT_COORDINATOR COORDINATOR_NOT_AVAILABLE "
	coordinator = moved + " COORDINATOR_LOAD_IN_PROGRESS "
	transaction = coordinator + " CONCURRENT_TRANSACTIONS "
	rejoin      = " REBALANCE_IN_PROGRESS UNKNOWN_MEMBER_ID ILLEGAL_GENERATION "
	leader      = " NOT_LEADER_OR_FOLLOWER KAFKA_STORAGE_ERROR OFFSET_NOT_AVAILABLE FENCED_LEADER_EPOCH UNKNOWN_LEADER_EPOCH "
	write       = " NOT_LEADER_OR_FOLLOWER KAFKA_STORAGE_ERROR NOT_ENOUGH_REPLICAS NOT_ENOUGH_REPLICAS_AFTER_APPEND REQUEST_TIMED_OUT "
	session     = " SHARE_SESSION_NOT_FOUND INVALID_SHARE_SESSION_EPOCH "
	controller  = " NOT_CONTROLLER "
	timeout     = " REQUEST_TIMED_OUT "
)

// retried has codes after which both the Java client and librdkafka retry or rejoin. For admin requests only Java counts,
// because librdkafka passes their errors to the application. Before you add a code, read the response handlers that are
// named here: many of them fail on codes that the protocol calls retriable.
var retried = map[string]string{
	// Java: Sender, FetchCollector, OffsetFetcherUtils. librdkafka: rdkafka_request.c, rdkafka_fetcher.c.
	"Produce.Topics.Partitions":              write,
	"Fetch.Topics.Partitions":                leader,
	"ListOffsets.Topics.Partitions":          leader,
	"OffsetForLeaderEpoch.Topics.Partitions": leader,
	"Metadata.Topics.Partitions":             "LEADER_NOT_AVAILABLE",

	// Java: AbstractCoordinator, ConsumerCoordinator, AbstractHeartbeatRequestManager. librdkafka: rdkafka_cgrp.c.
	"FindCoordinator.Coordinators":   "COORDINATOR_NOT_AVAILABLE",
	"JoinGroup":                      coordinator + "UNKNOWN_MEMBER_ID",
	"SyncGroup":                      moved + rejoin,
	"Heartbeat":                      moved + rejoin,
	"LeaveGroup":                     coordinator + " UNKNOWN_MEMBER_ID", // Before version 3, the member's code is that of the response.
	"OffsetCommit.Topics.Partitions": coordinator + timeout,
	"OffsetFetch":                    coordinator,
	"ConsumerGroupHeartbeat":         coordinator + "UNKNOWN_MEMBER_ID FENCED_MEMBER_EPOCH",

	// Java: StreamsGroupHeartbeatRequestManager.
	"StreamsGroupHeartbeat": coordinator + "UNKNOWN_MEMBER_ID FENCED_MEMBER_EPOCH",

	// Java: ShareSessionHandler, ShareFetchCollector. librdkafka: rdkafka_fetcher.c.
	"ShareGroupHeartbeat":          coordinator + "UNKNOWN_MEMBER_ID FENCED_MEMBER_EPOCH",
	"ShareFetch":                   session + "SHARE_SESSION_LIMIT_REACHED",
	"ShareFetch.Topics.Partitions": leader,
	"ShareAcknowledge":             session,

	// Java: TransactionManager. librdkafka: rdkafka_txnmgr.c.
	"InitProducerID":                       transaction,
	"AddPartitionsToTxn.Topics.Partitions": transaction,
	"AddOffsetsToTxn":                      transaction,
	"TxnOffsetCommit.Topics.Partitions":    transaction + timeout,
	"EndTxn":                               transaction,

	// Java: the handlers in admin.internals.
	"DescribeGroups.Groups":                     coordinator,
	"ConsumerGroupDescribe.Groups":              coordinator,
	"ShareGroupDescribe.Groups":                 coordinator,
	"StreamsGroupDescribe.Groups":               coordinator,
	"DescribeShareGroupOffsets.Groups":          coordinator,
	"DeleteGroups.Groups":                       coordinator,
	"OffsetDelete":                              coordinator,
	"AlterShareGroupOffsets":                    coordinator,
	"DeleteShareGroupOffsets":                   coordinator,
	"DescribeTransactions.TransactionStates":    coordinator,
	"ListTransactions":                          "COORDINATOR_LOAD_IN_PROGRESS",
	"DescribeProducers.Topics.Partitions":       "NOT_LEADER_OR_FOLLOWER",
	"WriteTxnMarkers.Markers.Topics.Partitions": "NOT_LEADER_OR_FOLLOWER BROKER_NOT_AVAILABLE",
	"DeleteRecords.Topics.Partitions":           write + "COORDINATOR_NOT_AVAILABLE",

	// Java: KafkaAdminClient.
	"ListGroups":                        "COORDINATOR_LOAD_IN_PROGRESS COORDINATOR_NOT_AVAILABLE",
	"CreateTopics.Topics":               controller,
	"DeleteTopics.Topics":               controller,
	"CreatePartitions.Topics":           controller,
	"CreateACLs.Results":                controller,
	"DeleteACLs.Results":                controller,
	"IncrementalAlterConfigs.Resources": controller,
	"AlterUserSCRAMCredentials.Results": controller,
	"AlterPartitionAssignments":         controller,
	"UpdateFeatures":                    controller,
	"DescribeQuorum.Topics.Partitions":  controller,
	"UnregisterBroker":                  timeout,
}

// reported has the codes of temporary conditions that reach the application on purpose.
var reported = map[string]string{
	// The change may have been made, so a retry could be refused because of it. Kafka also times out without a controller.
	"CreateTopics.Topics":                         timeout,
	"DeleteTopics.Topics":                         timeout,
	"CreatePartitions.Topics":                     timeout,
	"CreateACLs.Results":                          timeout,
	"DeleteACLs.Results":                          timeout,
	"IncrementalAlterConfigs.Resources":           timeout,
	"AlterUserSCRAMCredentials.Results":           timeout,
	"AlterPartitionAssignments.Topics.Partitions": timeout,
	"UpdateFeatures":                              timeout,
	// The abort may have reached the coordinator. TestWriteTxnMarkers_IsRetriedIfNothingWasDone has the other case.
	"WriteTxnMarkers.Markers.Topics.Partitions": timeout + coordinator,

	// Java retries no code of these requests.
	"AlterConfigs.Resources":         timeout + controller,
	"AlterClientQuotas.Entries":      timeout + controller,
	"ElectLeaders":                   timeout + controller,
	"ElectLeaders.Topics.Partitions": timeout + controller + "PREFERRED_LEADER_NOT_AVAILABLE",

	// As in Kafka, the application learns that its records may be delivered again.
	"ShareAcknowledge.Topics.Partitions": timeout + "NOT_LEADER_OR_FOLLOWER INVALID_RECORD_STATE",
	// The new start offset cannot be checked against the log, although the broker has waited for an election.
	"AlterShareGroupOffsets.Topics.Partitions": "LEADER_NOT_AVAILABLE",
	// These describe a state, and do not fail the call.
	"DescribeLogDirs.Dirs":                      "KAFKA_STORAGE_ERROR",
	"DescribeTopicPartitions.Topics.Partitions": "LEADER_NOT_AVAILABLE",
}

// usual has the codes that the test's requests also get from a healthy cluster.
var usual = map[string]string{
	"LeaveGroup.Members":                          "UNKNOWN_MEMBER_ID",
	"ConsumerGroupDescribe.Groups":                "GROUP_ID_NOT_FOUND",
	"ShareGroupDescribe.Groups":                   "GROUP_ID_NOT_FOUND",
	"StreamsGroupDescribe.Groups":                 "GROUP_ID_NOT_FOUND",
	"DeleteGroups.Groups":                         "GROUP_ID_NOT_FOUND",
	"OffsetDelete":                                "GROUP_ID_NOT_FOUND",
	"DeleteShareGroupOffsets":                     "GROUP_ID_NOT_FOUND",
	"DescribeTransactions.TransactionStates":      "TRANSACTIONAL_ID_NOT_FOUND",
	"WriteTxnMarkers.Markers.Topics.Partitions":   "INVALID_TXN_STATE",
	"CreateTopics.Topics":                         "TOPIC_ALREADY_EXISTS",
	"DeleteTopics.Topics":                         "UNKNOWN_TOPIC_OR_PARTITION",
	"CreatePartitions.Topics":                     "INVALID_PARTITIONS",
	"AlterUserSCRAMCredentials.Results":           "RESOURCE_NOT_FOUND",
	"AlterPartitionAssignments.Topics.Partitions": "NO_REASSIGNMENT_IN_PROGRESS",
	"ElectLeaders.Topics.Partitions":              "ELECTION_NOT_NEEDED",
	"UnregisterBroker":                            "BROKER_ID_NOT_REGISTERED",
}

// notSent names the requests that a broker answers without its controller, its coordinators and its partitions' leaders.
const notSent = `ApiVersions SASLHandshake SASLAuthenticate GetTelemetrySubscriptions PushTelemetry AlterReplicaLogDirs
	CreateDelegationToken RenewDelegationToken ExpireDelegationToken DescribeDelegationToken`

func has(names, name string) bool { return slices.Contains(strings.Fields(names), name) }

func (c placedCode) isExpected() bool {
	return has(retried[c.place], c.name) || has(reported[c.place], c.name) || has(usual[c.place], c.name)
}
