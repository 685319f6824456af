// Package log keeps the log of one partition in segment files: append, read,
// look up, roll, retain, truncate, and recover from anything.
//
// What it is not: it starts no goroutine and makes nothing durable by itself.
// Who acknowledges, when a flush round runs, which journal entries exist and
// what is committed is decided above. It knows no leadership and no client.
//
// The files are Kafka's, in Kafka's formats and with Kafka's names, so that
// Kafka's dump tool reads them; ours lie beside them. Package logfile has the formats.
//
// # What is durable when
//
// Append writes to the page cache and returns a Span. The caller makes the span
// durable, either by Segment.SyncData and a journal entry with its checksum
// (Extent), or by a journal entry with its bytes (Data). Only then may it be
// acknowledged. Checkpoint syncs the segments themselves, so that journal
// entries below the recovery point that it returns are not needed any more.
//
// # Recovery
//
// Open looks first (survey.go): it reads segments through the journal's entries,
// as if those had been written to their places, and finds the end of what is
// valid. Then a table decides (decide.go), and only then something is written
// (recover.go): the tail again, a sync, and after it the cut. A bad batch below
// the durable end stops the log with its bytes untouched. The work is bounded by
// the bytes since the last checkpoint; closed segments cost their sidecar's
// head. Where the journal has all of the tail and keeps it (Replay.Kept), the
// sync is left to the next checkpoint, as if the process had never ended.
//
// # Replaced segments
//
// Closed segments can be replaced by smaller ones (rewrite.go), which have names of their own and
// are part of the log from the moment in which the manifest lists them. Offsets stay: empty
// batches take the place of what was removed. The journal never speaks of a segment that is
// listed, and nothing is appended to one. The bounds are older than the list: segments below the
// log start may be missing, and so may those above a cut that is not finished.
//
// # Transactions
//
// The producer table knows which transactions are open, and so the last stable offset. Each
// segment with transactional batches has an index of those that were aborted. It follows from the
// batches of that segment alone, and lives and dies with it.
//
// # Invariants
//
//  1. Append is all or nothing. A write that fails is cut back; where that fails
//     too, or the failure is not about space, the log is offline for good.
//  2. The bytes of the log are a function of the batches appended: batch after
//     batch, offsets without a gap, epochs that do not fall.
//  3. Nothing is read by a caller after Open that is not in a synced segment, in
//     a journal that keeps it, or was appended since.
//  4. Bytes below the durable end are never cut by recovery, whatever they look
//     like.
//  5. A held segment (Range) never shows other bytes than it had when it was
//     handed out; a cut may take them away.
//  6. What is only a help (indexes, note of the checkpoint, producer tables,
//     epoch file, sidecars) has a checksum or is compared with the segment, and
//     is made anew when it is wrong. What decides (identity, bounds) stops the
//     log when it is wrong, and so does the manifest where the files leave a doubt.
//  7. A producer table on disk reflects synced batches only.
//  8. A replacement counts as a whole or not at all, and no file that was replaced counts again.
//  9. A log that is closed touches no path any more: the next one may have the same.
//  10. A read_committed reader gets the complete list of aborted transactions of its Range, or an error.
//  11. Retention never passes an open transaction, and a gap never takes a marker away.
//  12. What this process brings back from the disk is verified before a Range holds it, each time.
//  13. Stored bytes cost no memory but a Segment for each file, and the transaction index of the open one. What a
//     checkpoint has written is read through the Cache.
//
// # Locks
//
//	turn        held across the disk; one change of the files at a time, but for Append
//	  Log.mu    never held across I/O
//	    Segment.handle, Segment.trust  leaves
//
// The writer's own methods need no turn for appending. Readers take Log.mu for a
// moment, retain the segment in that moment, and read without a lock.
//
// Deviations from Apache Kafka:
//   - Retention by time goes by the append time where the timestamps of records are
//     far from it.
//   - Index files of the open segment are written when it closes, at checkpoints
//     and at the end, and are not mapped into memory.
//   - Each closed segment has one file more, with checksums. Kafka's tools ignore
//     it.
//   - There is no .txnindex, but an index of our own. An aborted transaction that began in an
//     earlier segment is reported with its first offset in the one that is read.
//   - preallocate has no effect. Up to 1 MiB is reserved ahead of the appends where the file
//     system allows it, without changing the size of the file.
//
// # File map
//
//	log.go         Log, Options, Config, accessors
//	open.go        Create, Open
//	errors.go      errors that callers tell apart
//	createall.go   many new logs with two syncs
//	append.go      Append, rolling
//	reserve.go     disk space ahead of the appends
//	sums.go        the checksums of a segment that is being written
//	parked.go      where they wait for the sidecar
//	index.go       the indexes of a segment: unwritten entries, and searching
//	index_file.go  reading index files page by page
//	cache.go       Cache: what readers have read of indexes and sidecars
//	pieces.go      large syncs, piece by piece
//	write_buffers.go  memory in which appends wait for their write
//	lazy.go        small appends, gathered in memory before they go to the file
//	direct.go      large appends of a follower, written past the page cache
//	read.go        Read: positions, whole batches, bounds
//	cold_reads.go  readers of what is not in memory
//	peek.go        the headers at the end of their ranges
//	empty.go       what consumers get of batches without records
//	trust.go       which bytes this process has written or verified, and when
//	resident.go    whether those have stayed in memory since
//	deferred.go    ReadDeferred: verifying a range while it is sent
//	prove.go       verifying batches where no sidecar vouches for them
//	batch_reader.go  reading those batches with few copies and system calls
//	extents.go     the closed segments
//	places.go      where the newest batches begin and the latest reads ended
//	lookup.go      by timestamp
//	exchange.go    which segments make up the log, and the end of those that do not any more
//	grant.go       the permit that every removal of records takes
//	group_retention.go  what waits for the groups of retention.groups
//	records_end.go  where the last record of a range ends
//	remains.go      records in the files that no consumer gets
//	removed_records.go  whether compaction has removed a record from a range
//	skipped.go     counts of offsets without a record for a reader
//	skipped_counts.go  what is remembered of them
//	retain.go      retention, DeleteRecords
//	tier.go        eviction, and what else differs for the log of a tiered partition
//	age.go         how old a segment is, here and on the replicas that copy it
//	appended.go    when the last record was appended, also after a crash
//	epoch_history.go  the leader epochs below the log start
//	truncate.go    TruncateSuffix
//	restart.go     TruncatePrefix, Restart, RestartBelow, Inherit, ForgetBelow
//	reopen.go      the segment that a cut ends in
//	rewrite.go     Rewrite: smaller segments in the place of closed ones
//	manifest.go    storing which segments took the place of others
//	cleaning.go    what a round of compaction sees and does
//	ledger.go      storing how far the log is compacted
//	checkpoint.go  Checkpoint, Close
//	seal.go        the sidecars of closed segments, one by one or under two syncs
//	together.go    the checkpoint of many logs under one sync
//	shed.go       the memory of the producer table, and forgetting producers for it
//	window.go      producer tables on disk
//	deleted_producers.go  making those durable before their batches are deleted
//	checksums.go   the original checksums of compacted batches, for comparing retries
//	producers.go   making the producer table anew from headers
//	transactions.go  the last stable offset, and the aborted transactions of what was read
//	txnindex.go    the transaction index of a segment: loading, rebuilding, cutting
//	hole.go        a producer table that has skipped damage among transactions
//	cold.go        what is verified when a segment is read
//	scrub.go       comparing closed segments with their sidecars, a little at a time
//	vanished.go    files that somebody has deleted under a running broker
//	wounds.go      wrong bytes that are known, and read by nobody
//	given.go       what operators have decided to go on without
//	gap.go         what takes the place of records that are given up
//	lost_markers.go  which markers are among lost records, and writing them again
//	lost_markers_input.go  what that search gets of an open log, and of one that does not open
//	salvage.go     a log that does not open, and what is left of it
//	salvage_rest.go what of a segment is right behind wrong bytes
//	mend.go        another replica's copy in their place
//	corrupt_end.go  how far wrong bytes reach
//	corrupt_parts.go what of a wound may be given up
//	remake.go      a whole segment made anew of another replica's batches
//	files.go       Files: how many closed segments have their file open
//	segment.go     Segment: a reference-counted file
//	survey.go      recovery: looking
//	listing.go     the directory as recovery has listed it
//	overlay.go     segments as the journal says they are
//	decide.go      recovery: the decision table
//	recover.go     recovery: acting
//
// KIPs: KIP-33 (time index), KIP-98 (producer snapshots), KIP-101 and KIP-279
// (leader epochs), KIP-107 (DeleteRecords), KIP-734 (largest timestamp).
package log
