// Package transactions is holdfast txn: list, describe, abort, resolve.
//
// # Invariants
//
//  1. A listing that lacks an answer says so, and ends with status 11.
//  2. Nothing is ended on a cluster that is not Holdfast's: there the same request writes a single marker
//     behind the coordinator's back.
package transactions
