// Package compactionsvc runs log compaction in a broker. It finds the replicas that are due, reads their logs,
// writes the retained records to new segments, verifies the result, and swaps the new segments in. Every replica
// compacts its own log. A broker process registers its replicas with Cleaner.Watch, and the simulation drives a
// Round directly.
//
// The package makes no decision about individual records. Package compaction decides when a round is due, which
// records stay and whether the result is correct. Package log makes the segment swap durable.
//
// # A round
//
// A round is one compaction of one log. Its receipt (compaction.Verifier) independently verifies the output.
//
//  1. The closed segments are synced, and the plan is made.
//  2. The dirty records are read, and the round and the receipt each build their own key map. If the log has
//     transactions, the markers are found first. Keys that do not fit in the map take further passes, which only
//     read and mark superseded records.
//  3. From the log start on, a few segments at a time, the retained records are written to new files and synced.
//     The receipt compares the files with the log, and only then are the segments swapped.
//  4. The log's compaction ledger records how far the log is clean.
//
// # Invariants
//
//  1. No segment is replaced without verification.
//  2. A failed round leaves the log intact and is retried after a backoff.
//  3. A round holds no partition lock. It holds the log's turn lock only to sync and to swap segments.
//  4. An unchanged partition costs nothing until the time at which its plan asks for another check.
//  5. Memory is bounded by log.cleaner.dedupe.buffer.size, plus a few batches per thread.
//
// Deviations from Apache Kafka:
//   - A tombstone stays until every replica has it, and while it is the last record of its log.
//   - A tombstone's retention time is tracked in the log's compaction ledger, not in its batch. A change of
//     delete.retention.ms applies to all tombstones at once.
//   - Records without a key are kept.
//   - No partition is ever marked as uncleanable.
package compactionsvc
