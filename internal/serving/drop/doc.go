// Package drop infers, from a broker's produce responses and from client telemetry, which sends of producers have
// failed and which records were dropped (decisions/0062). It also tracks two common reasons why records time out in a
// client: a topic that does not exist, and a quota. The same kind of table holds the clients that the brokers refuse. It
// does no I/O: its caller, package dropsvc, supplies the time, the file and the communication with other brokers.
//
// A Tracker holds the evidence that one broker has collected. Merge combines one Part from each broker into a
// Report for the cluster.
//
// Invariants
//
//  1. Counts of different kinds of evidence are never added together.
//  2. Evidence is removed only by Accept or Expire, and is never evicted. Evidence from a timed-out PendingRetry is
//     also removed when its sequences turn out to be stored.
//  3. Every table has a size limit, of which each user gets a share.
//
// File map
//
//	evidence.go         the kinds of producer errors
//	client.go           what is known about client libraries
//	batch.go            what a produce response means for a batch
//	tracker.go          Tracker, one broker's producer errors
//	activity.go         the statistics of producers
//	pending_retry.go    rejected batches that wait for a retry
//	resolve_retries.go  whether such a batch was retried
//	missing_topics.go   clients that keep asking for a topic that does not exist
//	throttled.go        clients that a quota throttles
//	refusals.go         clients that are refused for their protocol version, or by the ACLs
//	recent.go           the table that holds those clients until they stop
//	row_quota.go        each user's share of a table
//	filter.go           which producers a call selects
//	part.go             one broker's part of a report, and the totals for metrics
//	report.go           the report for the cluster
//	file.go             the encoding of the evidence file
package drop
