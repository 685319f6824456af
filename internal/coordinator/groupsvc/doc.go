// Package groupsvc keeps consumer groups: one group.Machine for each partition of __consumer_offsets that this broker
// leads. Package coordruntime loads the machines, appends their records and holds back their replies; this one turns requests
// into calls, and gives the machines what only a broker knows: settings, metadata, the confirmed time and a share of memory.
//
// What it is not: it decides nothing about groups (package group does), it knows
// no connection and no wire version (package api does), and it does not choose
// where the partitions live (the metadata does).
//
// # Invariants
//
//  1. Those of package coordruntime: an offset commit is as durable as any acknowledged record.
//  2. The state is what the last record of every key says, so the topic is compacted like any other. A stored log
//     may hold a record twice, and may start above offset 0.
//  3. Offsets of a topic are dropped when the metadata here does not know it and is
//     not older than what was loaded: a broker that has just become the leader may be
//     behind. Every commit names its topic's id, so that a topic of the same name
//     begins without any. A deleted topic is known until it is purged.
//  4. What all partitions hold in memory is bounded.
//  5. Where an undelete could change the answer, a group hears "no offset" only on metadata made current for that request.
//
// Deviations from Apache Kafka:
//   - All groups of a broker hold at most 128 MiB of members and 1 GiB of offsets.
//     A commit that would add more is answered with INVALID_COMMIT_OFFSET_SIZE, a join
//     with GROUP_MAX_SIZE_REACHED.
//
// # File map
//
//	coord.go    Coordinator, the internal topic
//	groups.go   the machine of one partition, as the host sees it
//	calls.go    the requests
//	await.go    waiting for the outcome of one
//	transactions.go  offsets in transactions, and their markers
//	positions.go  where groups stand, for retention that waits
//	truncation.go  which logs may have lost records that groups had read
//	missed.go   what groups have missed
//	consumers.go  the requests of the consumer protocol
//	shares.go   the requests of share groups, and of the leaders of their partitions
//	assign.go   target assignments, computed outside the shard's lock
//	metadata.go  topics, racks and rights, as assignments and offsets need them
//	removed.go  the trace that removed offsets leave
//	expire.go   offsets expire, by settings that the controller has confirmed
//	weight.go   the bound of what all groups hold
//	summary.go  what metrics show of groups
//	series.go   which groups appear in the metrics
//	history.go  log lines, counts and reports of rebalances
//	state.go    what health says of them
//	faults.go   planted faults, for proving the rigs
//	run.go      the goroutines
//	step.go     the same without goroutines, for the seeded world
//
// KIPs: KIP-62, KIP-211, KIP-345, KIP-394, KIP-447 (all in package group).
package groupsvc
