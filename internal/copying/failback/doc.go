// Package failback decides what a failback writes to the original source cluster of promoted topics: which records,
// in which batches, and the committed offsets of which groups. The package is pure. Package failbacksteps queries
// both clusters and performs the writes. In names, "here" is this cluster and "there" is the source.
//
// # Invariants
//
//  1. The n-th committed record since the promotion gets the n-th source offset after the promotion's end, and the
//     sequence number n of one stored producer id. So the source itself refuses a batch that arrives late or twice,
//     from any run of the command.
//  2. A batch at the source counts as failed back only if it has that producer id, that sequence number and the
//     same records.
//  3. A missing local offset is skipped only if compaction has removed it, and has removed no tombstone or marker
//     that was written since the promotion. Invariant 1 then counts the surviving records.
//  4. A failed-back record that the source has compacted away counts only if a later record with the same key was
//     compared, or if it is a tombstone with no missing local offset before it. So the source's records are a
//     compaction of the local records, whatever earlier runs have seen.
//
// # File map
//
//	causes.go     why a failback is refused
//	log.go        reading the batches of one cluster, fetch by fetch
//	partition.go  comparing a partition in both clusters, record by record
//	compaction.go what compaction in either cluster may have removed
//	window.go     what will end the failback of a topic, and what has ended it
//	end.go        whether the source still has the failed-back records
//	limits.go     what the source's topic accepts and retains
//	pack.go       building the batches that are sent
//	groups.go     which groups are failed back, and to which offsets
//	shares.go     where share groups start that have no offset
package failback
