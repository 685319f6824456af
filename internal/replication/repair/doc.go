// Package repair finds corrupt records in the logs of a broker and replaces them with intact copies from other
// replicas.
//
// Corruption is found in three ways. The scrub, a background task, compares closed segments with their checksums. A
// read that fails is reported through NoteUnreadable. A periodic check notices segment files that were deleted from
// outside the broker. During a repair, the replica stays in the ISR and serves every record that is still readable.
//
// If no replica has an intact copy, an operator can continue the partition without the records. GoOn carries out
// that decision on the leader. GoOn first commits the loss to the loss ledger in the cluster's metadata, and then
// writes gaps in the place of the records. A gap is a batch that covers offsets and holds no records.
//
// Package broker creates one Repairer and runs RunScrub in a goroutine. The Repairer calls the broker only through
// Host, and shares the broker's mutex. Package broker itself handles replicas that have lost the end of their log
// or must be copied again from the start. The reasons for this boundary are in
// docs/internals/decisions/0064-repair-package.md.
//
// The tests that need open partitions are in package broker and in tests/brokers.
//
// File map
//
//	repairer.go       the Repairer, its options and the Host interface
//	run.go            the loop that runs the scrub and the repairs
//	scrub.go          verification of closed segments, and the list of corrupt blocks
//	scrub_pace.go     the rate at which the scrub reads
//	scrub_age.go      the age of the oldest verification
//	scrub_recheck.go  segments that are verified again after a repair or a restart
//	denied.go  files that the broker may not read
//	vanished.go       segment files that were deleted from outside the broker
//	mend.go           repair of a corrupt range from another replica
//	remake.go         rewrite of a whole segment, if compaction has made the replicas differ
//	batches.go        validation of the batches that another replica has sent
//	goon.go           the operator's request to continue without lost records
//	elsewhere.go      the check whether the log of another replica reaches the missing offsets
//	unrepairable.go   the check that no replica can repair a corrupt range
//	losses.go         the entries in the loss ledger
//	tier.go           lost records that the store of a tiered partition still has
//	gaps.go           replacement of unrepairable ranges with gaps
package repair
