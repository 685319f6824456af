// Package restore asks an archive, through a cluster or in its store, and returns values: plans, verifications and records.
//
// # Invariants
//
//  1. What takes several calls names its archive and its point in each, so that a newer point does not slip in.
//  2. An error of the store or of the cluster has its cure, from package backups.
//  3. Records returns no error only after every record that was asked for.
//
// # File map
//
//	source.go   who answers: a cluster, which may be away for a while, or a store
//	plan.go     what a restore would do, and its beginning
//	watch.go    how far it has come
//	verify.go   reads a whole point
//	records.go  the records of a partition, without a cluster
package restore
