// Package host runs a coordinator's pure state machine on an internal topic: one machine, in a Shard, for each
// partition that this broker leads. It loads the machine from the log, feeds it requests and the time, appends the
// records that it returns, and releases replies and actions when what they rest on is committed.
//
// What it is not: it knows nothing of groups or transactions (the machines do), no connection and no wire version
// (package api does), and it does not choose where the partitions live (the metadata does).
//
// Start gives a host its goroutines. Without it, Step does the same work in the caller's, in an order that
// depends on nothing but the inputs.
//
// # Invariants
//
//  1. A reply or an action leaves when the records that it names are below the high watermark, in the leader
//     epoch that they were appended in: it is as durable as any acknowledged record.
//  2. A machine whose append failed, or whose epoch ended, is never asked again. Everybody who waits for it is told
//     NOT_COORDINATOR, its waiting actions are dropped, and a new one is loaded from the log. What a client asks to
//     be written while the log has no room is refused before a machine has seen it.
//  3. A machine is loaded from everything that was in the log when its loading began, and only once all of that is
//     below the high watermark. Open transactions are part of it: their markers need a loaded machine.
//  4. Calls of one shard are serialised, and the machine sees them in the order of their records in the log. None
//     waits for the flush of another. What one shard owes is bounded.
//
// # Locks
//
//	Shard.mu          the machine and what it owes; never held across a wait
//	  Partition's mu  taken by Append, Admits and Outcome
//
// Tickets are completed and actions are done after Shard.mu has been released. A flush that moves the
// high watermark only tells the runner, which takes Shard.mu itself.
//
// Deviations from Apache Kafka:
//   - A coordinator that has lost its state answers NOT_COORDINATOR, which sends
//     every client back to FindCoordinator.
package host
