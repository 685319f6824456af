// Package txn decides everything about transactions that their coordinator decides: who has a transactional id, which
// partitions a transaction has, and whether it commits. One Machine is the state of one partition of __transaction_state.
// It is pure: requests and the time go in; records, replies and markers come out, as package effect describes.
//
// What it is not: it sends nothing, draws no producer ids, and knows neither topics nor rights. What a partition does
// with a marker or a verification is decided in package producer.
//
// # A transaction
//
//	Empty, Complete* --AddPartitions, Verify--> Ongoing --EndTxn, timeout, InitProducerID, Abort--> Prepare*
//	Prepare* --MarkerDone for every partition--> Complete*
//
// In version 2 (KIP-890) a leader's Verify adds its partition, and every end raises the producer's epoch, so a late request
// can touch no later transaction. In version 1 the client adds partitions and the epoch stays. There a number tells
// transactions apart between brokers, and the order of connections catches most late EndTxn requests, but not all.
//
// A request that meets an ending transaction is parked until the markers are written, so that a busy producer never
// sleeps. That a transaction is complete is written only if the id stays idle.
//
// # Invariants
//
//  1. Each call is answered once; until then the machine owes it (Owed), or its reply waits for the log.
//  2. No marker and no reply leaves before the records that it rests on are committed. A decision never changes.
//  3. A transaction begins only when every marker of the one before is committed.
//  4. No transaction begins above epoch 32,765; the id gets a new producer id instead.
//  5. A repeated EndTxn gets the first answer from any coordinator, until the id's next end or InitProducerID.
//  6. A load never shortens a timeout, and no wall clock ends a transaction.
//  7. An id is what its last record says, so every compaction of the log replays to the same state.
//  8. After a forced recovery of the log no producer id from before it begins or extends a transaction. If the log was cut
//     (Settings.TruncatedAt, or a gap behind the id's last record), a transaction whose end may be lost is in doubt: only
//     Resolve ends it, and never against a stored decision.
//  9. Ids take at most Settings.MaxBytes of the heap, and with their partitions a quarter more. Nothing that ends a
//     transaction is refused for its size, and a batch never exceeds Settings.MaxBatchBytes. Settings.NewIDBytes refuses
//     only new ids.
//  10. Nothing is written that the log has no room for (At). On a full disk transactions end, and none begins.
//
// The model of model_test.go tries 1 to 6 and 8 on random histories, and mutants_test.go shows that it notices when one of
// them breaks; replay_test.go tries 7 on random compactions; machine_test.go tries 9 against the heap.
//
// Deviations from Apache Kafka:
//   - A request that meets an ending transaction waits for up to a second before it gets CONCURRENT_TRANSACTIONS.
//   - After a change of coordinator an open transaction has its whole timeout again.
//   - A producer whose transaction timed out may go on with InitProducerId in both versions, unless another has taken
//     the id. Its commit gets PRODUCER_FENCED in both.
//   - A transaction of version 2 raises the epoch even if an older EndTxn ends it.
//   - A version 1 EndTxn on an older connection than the id's last accepted request closes that connection.
//   - Past the bounds on memory and on the size of a record, new ids and partitions get POLICY_VIOLATION.
//   - While a transaction ends, DescribeTransactions shows the epoch of its batches, not that of its markers.
//   - The duration filter of ListTransactions selects only transactions that are open or ending.
//
// KIPs: 98 (transactions), 360 (a producer raises its own epoch), 588 (PRODUCER_FENCED), 664 (describe, list, abort),
// 890 (verification, version 2), 915 (tagged fields in records), 994 and 1152 (filters of ListTransactions).
package txn
