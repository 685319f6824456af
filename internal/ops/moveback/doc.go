// Package moveback returns promoted topics to their source: the records that were written since, and the offsets of the groups.
// It is a client of both clusters, and the only code that writes to a source. Package returns decides what is written.
//
// # Invariants
//
//  1. Nothing is written at the source before the topics are closed here, and all their transactions have ended.
//  2. No progress is stored. Each run compares what the source has with the records here, and goes on behind that.
//  3. A group gets its offsets only when the source has been found to have every record.
//  4. The topics count as returned only if neither side has changed since that comparison.
//  5. Nothing is deleted on either side.
//
// # File map
//
//	side.go    one cluster: questions, fetches, and the words for its failures
//	write.go   all that is written at the source
//	sight.go   what both clusters say of the topics at one time
//	lost.go    whether the source still has what has gone back
//	plan.go    what would be returned, and what stands in the way
//	move.go    the order of a way back
//	copy.go    the records of the partitions, side by side
//	schemas.go the schemas that they may name
//	steps.go   closing and opening, and waiting for the leaders
//	giveup.go  opening the topics again
package moveback
