// Package returns decides what a way back writes to the source: which records, in which batches, and the offsets of which groups.
// It is pure. Package moveback asks the clusters, and writes.
//
// # Invariants
//
//  1. The n-th committed record since the promotion gets the n-th offset behind the promotion's end at the source, and the sequence
//     number n of one stored producer id. So the source itself refuses a batch that comes late or twice, from whichever run.
//  2. A batch at the source counts as returned only with that producer id and sequence number, and with the same records.
//  3. An offset here that has no batch, or whose record is gone, is never passed over.
//
// # File map
//
//	causes.go     why a way back is refused
//	log.go        the batches of one side, fetch by fetch
//	partition.go  both sides of a partition, record by record
//	end.go        whether the source keeps what was returned
//	limits.go     what the source's topic accepts and keeps
//	pack.go       the batches that are sent
//	groups.go     which groups go back, and to which offsets
//	shares.go     where share groups begin that have no offset
package returns
