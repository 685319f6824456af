// Package txncoord coordinates transactions: one txn.Machine for each partition of __transaction_state that this broker
// leads. It is also both ends of what coordinators and leaders of partitions say to each other.
//
// What it is not: it decides neither how a transaction ends (package txn does) nor what is sent and what an answer means
// (package delivery does). Loading, appending and replying after the commit are package host's.
//
// # Invariants
//
//  1. A marker leaves only when its decision is committed, and is reported only to the load of the shard that gave it.
//  2. Another broker gets its answer within 100 ms, if need be "not yet". Markers, verifications and whatever is overdue
//     have a connection each, so a verification that waits for a marker never stands in its way.
//  3. What is for this broker takes the same steps without the network.
//  4. Nothing sleeps unless something was refused.
//  5. Every marker for __consumer_offsets goes through package coord.
//  6. A refusal that ends a producer leaves only when the controller has confirmed its coordinator. Otherwise the client retries.
//
// # Locks
//
// sender.mu guards the outbox, and Inspector.mu what it has seen. Both are leaves, and are never held across a wait.
//
// Deviations from Apache Kafka:
//   - The transactional ids of a cluster take at most 512 MiB, in equal shares of the partitions of __transaction_state.
//     A new id beyond that gets POLICY_VIOLATION.
//   - Brokers speak requests of their own instead of AddPartitionsToTxn 4 and WriteTxnMarkers.
//
// Markers leave through sender.go and arrive in leader.go. inspector.go looks after transactions that stay open, and find.go has
// what coordinators answer to it. deposed.go has the refusals of a coordinator that may have a successor.
//
// KIPs: KIP-98, KIP-360, KIP-664, KIP-890.
package txncoord
