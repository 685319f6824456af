// Package clienthistory remembers what clients have recently done at a coordinator: why groups rebalanced, which
// requests were refused, which users consume, and which producers took a transactional id from each other. The package
// is pure. Its reports reach the commands and the console as JSON.
//
// # Invariants
//
//  1. The history is only shown to operators. No reply to a consumer or producer depends on it.
//  2. Nothing is written to the log, so a new coordinator begins without a history.
//  3. Memory is bounded, however many names and however much text clients send.
//
// All times are wall-clock times.
package clienthistory
