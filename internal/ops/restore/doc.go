// Package restore asks an archive, through a cluster or in its store, and returns values: plans, verifications and records.
//
// # Invariants
//
//  1. What takes several calls names its archive and its point in each, so that a newer point does not slip in.
//  2. An error of the store or of the cluster has its cure, from package backups.
//  3. Records returns no error only after every record that was asked for.
package restore
