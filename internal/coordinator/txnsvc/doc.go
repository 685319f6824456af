// Package txnsvc is the transaction coordinator of a broker. It runs one txn.Machine for each partition of
// __transaction_state that the broker leads, and handles the clients' transaction requests. It also sends and
// serves the requests between coordinators and partition leaders.
//
// Package txn decides how a transaction ends, and package txnmarker decides what is sent and what a response means.
// Package coordruntime loads the machines, appends their records and releases replies after the commit.
//
// # Invariants
//
//  1. A marker is sent only after its decision is committed, and its completion is reported only to the load of the
//     shard that emitted it.
//  2. A request from another broker gets a response within 100 ms, if necessary a retriable error. Markers,
//     verifications and overdue requests use separate connections, so a verification that waits for a marker never
//     blocks that marker.
//  3. A request to this broker itself takes the same steps, without the network.
//  4. No code path sleeps unless a request was rejected.
//  5. Every marker for __consumer_offsets is written through package groupsvc.
//  6. An error that is fatal for a producer is returned only after the controller has confirmed that the
//     coordinator is still the leader. Otherwise the client gets a retriable error.
//
// # Locks
//
// sender.mu guards the outbox of markers, and Inspector.mu guards the observed open transactions. Both are leaf
// locks, and are never held while waiting.
//
// Deviations from Apache Kafka:
//   - The transactional ids of a cluster use at most 512 MiB, divided equally among the partitions of
//     __transaction_state. Above that limit, a new id gets POLICY_VIOLATION.
//   - Brokers use Holdfast's own requests instead of AddPartitionsToTxn version 4 and WriteTxnMarkers.
//
// sender.go sends markers, and leader.go writes them. inspector.go finds hanging transactions, and find.go holds
// the coordinator's side of that search. deposed.go keeps a deposed coordinator from returning fatal errors.
//
// KIPs: KIP-98, KIP-360, KIP-664, KIP-890.
package txnsvc
