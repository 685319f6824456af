// Package lag computes how far consumer groups and share groups are behind, and why. It queries a cluster as a
// Kafka client, and returns plain values that the command line and the web console each format in their own way.
//
// # Invariants
//
// A value that cannot be determined is Unknown, never 0. An unresponsive broker, or a group or topic that the user
// may not describe, makes only the affected values unknown.
//
// The subscriptions and assignments that members have sent may be huge. Memory use is therefore proportional to the
// partitions that exist in the cluster, not to those that members name (see described.go).
//
// # File map
//
//	source.go        Source: lists groups, and gathers their lags
//	batches.go       the lags of many groups, a few groups at a time
//	group.go         Group and PartitionLag, and their totals
//	described.go     the members of groups, their subscriptions and their assignments
//	assignments.go   the assignments of groups that use the consumer protocol
//	offsets.go       the start, end and last stable offsets of partitions
//	added.go         the lag in added partitions, and the groups that may skip records there
//	ages.go          the age of the oldest unconsumed record
//	causes.go        why a group lags
//	member_causes.go the causes that follow from a group's history
//	progress.go      whether committed offsets move, and how long records have waited
//	refusals.go      the consumers that the brokers refuse, or that a quota limits
//	refused_clients.go  the refusals that all brokers report, which the coordinator cannot know
//	expired.go       whether a committed offset is really below the log start offset
//	history.go       the coordinator's history of a group
//	hot_partitions.go  the partitions that get most records of their topic
//	subscriptions.go the partitions that nobody reads because subscriptions differ
//	explanation.go   causes in words; explain_members.go has those that concern members
//	transactions.go  the transactions that block a group
//	missed.go        the offset ranges that a group has missed
//	retention.go     which unconsumed records are past their retention
//	shares.go        share groups
//	share_stats.go   the record counts of share groups
package lag
