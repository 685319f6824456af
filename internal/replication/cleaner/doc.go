// Package cleaner compacts the logs of a broker: it finds the replicas that are due, reads them,
// writes what stays, has that proven, and puts it in the place of the old segments. Every replica
// cleans its own log.
//
// What it is not: it decides nothing about a record. Package compaction says when a round is due,
// what stays and whether the result is right, and package log makes the exchange durable.
//
// # A round
//
//  1. The closed segments are synced, and the plan is made.
//  2. The records that no round has seen are read. Round and receipt each note their keys.
//     Where they belong to transactions, the markers are found first. Keys that do not fit take
//     further passes, which only read, and mark what is superseded.
//  3. From the log start on, a few segments at a time: what stays is written to new files and
//     synced, the receipt compares the files with the log, and only then are they exchanged.
//  4. The ledger notes how far the log is clean.
//
// # Invariants
//
//  1. Nothing is replaced without a receipt, nor before the feature level allows compaction.
//  2. A round that fails leaves a whole log, and is tried again after a pause.
//  3. A round holds no lock of the partition, and the log's turn only to sync and to exchange.
//  4. A partition that does not change costs nothing, until a time comes that its plan has named.
//  5. Memory is bounded by log.cleaner.dedupe.buffer.size, and by a few batches for each thread.
//
// Deviations from Apache Kafka:
//   - A tombstone stays until every replica has it, and while it is the last record of its log.
//   - The time of a tombstone is in the log's ledger, not in its batch. A change of
//     delete.retention.ms counts for all tombstones at once.
//   - Records without a key stay.
//   - No partition is ever given up as uncleanable.
package cleaner
