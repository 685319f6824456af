// Package coordruntime runs a coordinator's pure state machine on an internal topic. Packages groupsvc, txnsvc and
// schemastoresvc use it. A Host has one Shard, with one state machine, for each partition that this broker leads.
// The host loads the machine from the log, passes it requests and the time, and appends the records that the
// machine returns. Replies and actions are released when the records that they depend on are committed.
//
// The package knows nothing about groups or transactions (the state machines do), or about connections and wire
// versions (package api does). The metadata decides which broker leads a partition.
//
// Start runs a host on its own goroutines. Alternatively, Step does the same work on the caller's goroutine, in an
// order that depends only on the inputs.
//
// # Invariants
//
//  1. A reply or an action is released when its records are below the high watermark, in the leader epoch in which
//     they were appended. It is therefore as durable as any acknowledged record.
//  2. A machine is never used again after an append has failed or its leader epoch has ended. All waiting callers
//     get NOT_COORDINATOR, waiting actions are dropped, and a new machine is loaded from the log. While the log
//     accepts no records, a client request that must write is rejected before the machine sees it.
//  3. A machine is loaded from all records that were in the log when the load began, and only once all of them are
//     below the high watermark. Records of open transactions are included, because writing their markers needs a
//     loaded machine.
//  4. The calls to one shard are serialised, and the machine sees them in the order of their records in the log. No
//     call waits for the flush of another call. The number of unanswered calls per shard is bounded.
//
// # Locks
//
//	Shard.mu          guards the machine and its unanswered calls; never held while waiting
//	  Partition's mu  taken by Append, Admits and Outcome
//
// Tickets are completed and actions are run after Shard.mu has been released. A flush that advances the high
// watermark only wakes the host's goroutine, which takes Shard.mu itself.
//
// Deviations from Apache Kafka:
//   - A coordinator that has lost its state returns NOT_COORDINATOR, which sends every client back to
//     FindCoordinator.
package coordruntime
