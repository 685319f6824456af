// Package compaction decides what may be removed from the log of a compacted topic, and why. It is
// pure: no file, clock, lock or goroutine. Whoever cleans reads the log, asks, and writes.
//
// What it is not: it removes nothing, and knows nothing of topics that delete by age.
//
// # Who decides what
//
// That a record has a later one with the same key, each replica can see for itself. That the last
// sign of a key may go, a tombstone or the marker of a transaction, is the partition's decision:
// a replica that was away keeps the value before it, and would bring the key back when it leads.
// So it goes only when every replica has it on its disk (plan.go). The leader cannot wait
// for all of them for ever. Each replica therefore remembers how far it has removed such
// signs, and a follower that ends below that begins anew (reap.go).
//
// # Invariants
//
//  1. For each key, the committed record with the highest offset below the limit stays, or is a
//     tombstone that every replica has and whose time is over on each.
//  2. Records of aborted transactions and control records supersede nothing.
//  3. Records without a key stay.
//  4. What producers may still repeat is recognised: of each, the headers of its last five
//     batches stay.
//  5. Nothing at or above the limit is touched.
//  6. A round counts only with a receipt, which is made from the files that it has written.
//
// KIPs: KIP-98 (producers), KIP-280 (compaction by offset), KIP-354 (longest lag).
package compaction
