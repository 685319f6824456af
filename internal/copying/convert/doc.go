// Package convert decides what a mirror makes of the answers of its source: which batches it appends, and whether both
// sides still have the same records. It is pure.
//
// # Invariants
//
//  1. Every record keeps its offset, time, key, value and headers. Only committed ones are copied.
//  2. No copied batch belongs to a producer or a transaction. Aborted batches, markers and holes become fillers.
//  3. A hole is filled only up to a batch that has arrived, or up to the source's log start. An answer without a batch
//     proves nothing.
//  4. Nothing is appended between Begin and a check that has passed.
package convert
