// Package datadir is one data directory: who owns it, the logs in it, and the
// flush rounds that make their appends durable together.
//
// What it is not: it knows no leadership and no topic settings, and it does not
// hold the metadata log, which flushes by itself so that it never waits behind
// data.
//
// # The flush round
//
// Submit notes a written span in the group that is being filled: a small one by
// copying its bytes into a journal round, a large one by its place and checksum, in
// the group of the bulk lane. One goroutine syncs the segments of those and hands
// them on. Another one takes the group and what was handed on, commits one journal
// round with all of it, and tells each partition its new durable end. While they wait
// for the disk the next groups fill; a heavy load fills several. Nothing on this path waits for
// a timer.
//
// Invariants
//
//  1. Flushed is called only after a journal round that names the span (Data or
//     Extent) is on stable storage, in order per log, with no lock held, and only
//     when everything below the end is durable too: where a topic was in
//     page-cache mode before, the gap is synced first.
//  2. The first error of any write or sync stops the directory for ever: every
//     pending and later span gets Failed. A failed sync is never retried. A full
//     disk is no such error: what it delays is done when there is space. Nor is
//     a failed syncfs, but no later one counts for a log until its own sync has succeeded.
//  3. A round of the journal is released only after a checkpoint of every log
//     that has entries in it, and after the recovery points are stored. The fence
//     of a removed log stays until no file speaks of that log.
//  4. The clean-shutdown marker is removed, durably, before anything is loaded,
//     and written only after everything is synced; the marker of the broker epoch
//     goes with it and comes last.
//  5. The identity on disk outranks what the caller asks for. A damaged identity
//     is never taken for a fresh directory, a missing journal or log directory
//     never for an empty one.
//  6. Nothing is deleted but what a caller names as deleted by the metadata. What
//     belongs to no known topic stays, or is set aside where it is in the way.
//  7. A log's entries are fenced before its directory is moved or removed. The
//     order of a log's entries in the journal is the order of its calls.
//  8. A log that does not open does not keep the ring: its entries are put aside,
//     durably.
//  9. Every removal of records is followed by a wipe of the journal, and so is every
//     start. A wipe zeroes only rounds that were released by rule 3.
//
// Locks: mu guards the group that is being filled and the states of the logs. It
// is never held across I/O or while a partition is called. asideTurn is a turn
// that is held across I/O, never together with mu held by the same caller first.
//
// File map
//
//	datadir.go    the type, open, close
//	identity.go   meta.properties
//	marker.go     the broker epoch of a stop in order
//	cache_life.go whether the page cache has kept what an unclean stop left there
//	cached.go     which logs may lack records after a stop that was none in order
//	logs.go       opening logs
//	tier.go       saving the records that the store of a tiered partition replaces
//	salvage.go    repairing a log that does not open
//	surrender.go  what logs had to give up, kept aside
//	tails.go      what followers have set aside, until the loss ledger has it
//	last_run.go   what one process leaves for the next
//	peers.go      which other processes ran beside it
//	scrub_mark.go how far the scrub has come
//	lower.go      high watermarks of logs that go on after a loss
//	renew.go      the old copy of a replica that has missed tombstones
//	create.go     many new logs together
//	open_files.go how many logs may be open
//	rolled.go     checkpoints that close the files of segments that have rolled
//	remove.go     deleting the logs of deleted topics; what belongs to no topic
//	slow_delete.go  deleting replicas that have moved away, slowly
//	settle.go     journal entries that nobody claims
//	replay.go     sorting the journal's entries by log at a start
//	fence.go      what a fence leaves of entries
//	cut.go        cutting a log: checkpoint, fence, cut
//	submit.go     filling a group
//	round_queue.go  the flush rounds that have not begun
//	lane.go       the journal or the bulk lane
//	route.go      how much the journal takes
//	write_once.go  when small batches bypass the journal
//	leave_bulk.go  from the bulk lane back to the journal
//	grow.go       when the ring grows
//	note.go       high watermarks that no append carries
//	flush.go      one flush round
//	bulk.go       the lane of what is synced in its segments
//	writeback.go  having the disk write segments early
//	checkpoint.go giving journal space back
//	syncfs.go     one sync for the whole file system, and for which logs it counts
//	index_lag.go  which logs write their index files at a checkpoint
//	wipe.go       removed records leave the journal
//	copies.go     all directories with records, for an erasure
//	points.go     recovery points
//	points_lost.go which logs lack theirs
//	export.go     the same in Kafka's checkpoint files
//	rows.go       the lines of such files, kept in order
//	deleted_files.go  files that are deleted, and a directory that is replaced, under a running broker
//	space.go      the reserve of free space
//	activity.go    which writes are under way, for the probe
//	run.go        the goroutines
//	rehearse.go   what the next start will do, without doing it
//	preview.go    the batches that it will find
//	held.go       a directory that no broker has, for what changes its identity
//	step.go       without goroutines, for simulations
//	old_copies.go  logs that were set aside while their replicas are made anew
package datadir
