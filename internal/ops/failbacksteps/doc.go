// Package failbacksteps fails promoted topics back to their original source cluster, for `holdfast mirror
// move-back`. It copies the records written since the promotion, and the committed offsets of the groups. It is a
// client of both clusters, and the only code that writes to a source. Package failback decides what is written.
//
// # Invariants
//
//  1. Nothing is written to the source until the local topics are closed for writes and all their transactions have
//     ended.
//  2. No copy progress is stored. Each run compares the source's records with the local records, and continues
//     after the last one that the source has.
//  3. A group gets its offsets at the source only after the source has been found to have every record.
//  4. The topics count as failed back only if neither cluster has changed since that comparison.
//  5. Nothing is deleted in either cluster.
//
// # File map
//
//	client.go    requests and fetches to one cluster, and the wording of their errors
//	write.go     everything that is written to the source
//	snapshot.go  the state of the topics in both clusters at one time
//	lost.go      whether the source still has the records of an earlier failback
//	plan.go      what would be failed back, and what blocks that
//	differences.go  what will differ at the source after the failback
//	execute.go   the sequence of a failback
//	copy.go      copying the records of the partitions concurrently
//	schemas.go   copying the schemas that the records may use
//	steps.go     storing failback phases, and waiting for the leaders
//	abort.go     aborting a failback, which reopens the topics for writes
package failbacksteps
