// Package restore is the client side of listing, verifying and restoring backups, for use by commands. It reaches
// an archive through a cluster or directly in its object store, and returns values: restore plans, verification
// results and records.
//
// # Invariants
//
//  1. An operation that takes several calls names its archive and restore point in each call, so that it never
//     switches to a newer point.
//  2. Errors from the store or the cluster carry a suggested fix, from package archivestatus.
//  3. Partition.Records returns nil only after it has delivered every requested record.
package restore
