// Package compaction decides which records may be removed from the log of a compacted topic, and why. The package
// is pure: it uses no files, clocks, locks or goroutines. Package compactionsvc reads the log, calls this package
// for each decision, and writes the result. Deletion by age is not handled here.
//
// # Who decides what
//
// Each replica can see by itself that a record is superseded by a later record with the same key. Removing a
// tombstone or a transaction marker, called reaping, is a decision for the whole partition. A replica that was
// offline still has the deleted value, and would bring the key back if it became the leader. A tombstone is
// therefore reaped only when every replica has it on disk (plan.go).
//
// The leader cannot wait for every replica forever. Each replica therefore records how far it has reaped, and a
// follower whose log ends below the leader's reaped offset must copy the partition from scratch (reap.go).
//
// # Invariants
//
//  1. For each key, the committed record with the highest offset below the cleaning limit is kept. The exception is
//     a tombstone that every replica has and whose delete.retention.ms has expired on every replica.
//  2. Control records and records of aborted transactions supersede no other record.
//  3. Records without a key are kept.
//  4. The headers of each producer's last five batches are kept, so that retries are still recognised as
//     duplicates.
//  5. Records at or above the cleaning limit are never changed.
//  6. The output of a round takes effect only after a Verifier has checked the files that the round wrote.
//
// KIPs: KIP-98 (producers), KIP-280 (compaction by offset), KIP-354 (maximum compaction lag).
package compaction
