// Package mirror decides what a mirror topic does with the fetch responses of its source cluster: which batches are
// appended, and whether both clusters still have the same records. The package is pure. Package mirrorsvc calls it
// while copying, and the promotion and failback code uses its record comparisons. Pacer decides when the copies of
// tiered topics wait for eviction.
//
// # Invariants
//
//  1. Every record keeps its offset, timestamp, key, value and headers. Only committed records are copied.
//  2. No copied batch belongs to a producer or a transaction. Aborted batches, transaction markers and offset gaps
//     become fillers, which are batches that take up offsets and contain no record.
//  3. An offset gap is filled only up to a batch that has arrived, or up to the source's log start offset. A
//     response without a batch proves nothing.
//  4. After CopyState.Begin, nothing is appended until the divergence check has passed.
package mirror
