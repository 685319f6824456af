// Package transactions implements the `holdfast txn` commands: list, describe, abort and resolve. The root command
// adds them through Commands. Package txns collects the data.
//
// # Invariants
//
//  1. If a broker has not replied, a listing prints a warning and exits with status 11.
//  2. No transaction is ended on a cluster that does not run Holdfast. There, the same WriteTxnMarkers request
//     would write a single marker without the coordinator's knowledge.
package transactions
