// Package archivesvc makes the continuous backups of a cluster, and runs inside every broker. The leader of each
// partition uploads the partition and deletes its old objects. The active controller creates restore points,
// verifies them and expires them.
//
// Package archive decides what is uploaded and what is deleted. Package restoresvc restores.
//
// # Invariants
//
//  1. No client request waits for the object store. The exception is DeleteRecords while a restore point is being
//     created, which waits for at most trimWait.
//  2. A partition has one upload at a time, until the local metadata shows whether the upload's manifest was
//     accepted.
//  3. A restore point records log start offsets, then the committed offsets of groups, then high watermarks. In any
//     other order, an application's input could count as consumed although its output is not in the point. The high
//     watermark of a schema registry's topic is recorded after all other manifests are fixed.
//  4. Before adding a restore point or deleting anything, the service lists the points, and checks the listing
//     against metadata that is newer than the listing.
//  5. The controller's in-memory state may be lost at any time.
//  6. The damaged objects of a restore point are recorded before the point counts as read back.
//  7. No restore point waits for a deletion, and no deletion waits for another deletion that the store refuses.
//  8. A restore point counts as read back only if two members of the cluster find it, unless the cluster has only one.
//
// # File map
//
//	service.go            the service, and helpers that all its parts share
//	run.go                all goroutines
//	store_monitor.go      whether this broker can use the store
//	lifecycle.go          the daily reading of the store's lifecycle rules
//	uploader.go           which partitions are uploaded next
//	upload_retry.go       the upload state of a partition, and its backoff after failures
//	pending_upload.go     resuming a failed upload
//	orphan_scan.go        finding and deleting the objects of failed uploads
//	deletion_retry.go     the backoff and status of each kind of deletion
//	manifest_queue.go     submitting manifests to the controller in batches
//	tier_retention.go     retention of the records that only the store has
//	sweeper.go            a leader deletes the expired objects of its partitions
//	point_scheduler.go    when the controller creates a restore point, and who owns the archive
//	expirer.go            the controller expires and deletes old restore points
//	topic_purger.go       the controller deletes the objects of purged topics
//	delete_permit.go      the checks that precede every deletion
//	point.go              creating a restore point
//	schemas.go            schema registry topics in restore points and ownership claims
//	manifest_check.go     checking that a new point's manifests are in the controller's store
//	checker.go            the controller's loops that have all objects read back
//	checker_walk.go       which restore point is read back or scrubbed next
//	checker_step.go       distributing the reads of one restore point over the brokers
//	checker_damage.go     tracing and rechecking damaged objects
//	checker_tier.go       the second broker of a read-back, and what a read-back lets tiered partitions evict
//	tier_end.go           a leader ends the tiering of a partition
//	reader.go             a broker reads objects back, within its rate limits
//	rate_limit.go         the rate limits of uploads and reads
//	backlog.go            speeding up a long read-back, and noticing that uploads fall behind
//	yield.go              pausing reads while restores run
//	audit.go              a leader compares its manifests with a directory listing
//	evicted_damage.go     damaged objects whose records have left the disks
//	damage.go             recording damaged objects in the metadata
//	read_damage.go        damage that a read of evicted records has found
//	point_health.go       reporting what was read back and what was found
//	groups.go             the committed offsets in a restore point
//	body.go               the topics, settings and users in a restore point
//	claim.go              archive init, archive claim and archive check
//	repair.go             rewriting a lost marker or claim object
//	claim_topics.go       whether a claiming cluster has the topics of a restore point
//	claim_owner.go        whether the archive's owner still makes restore points
//	claim_tiers.go        whether a claim keeps the evicted records, and how a living owner answers the claim
//	tier_watcher.go       the controller's checks for tiered partitions in an archive that the cluster may not own
//	tier_recover.go       attaching the newest restore point after `cluster recover`
//	compare.go            whether a claiming cluster has the same last records
//	adopted.go            checking an earlier owner's points before they expire or are deleted
//	renewal.go            whole uploads after `topic compact`, and how they yield to restore points
//	erasure.go            what the store has left after an erasure, and until when
//	history.go            previewing what a shorter history deletes
//	calls.go              handling and sending archive calls
//	background_reads.go   reads of a slow store that outlast their request
//	status.go             the backup status
//	faults.go             injected faults, which prove that tests can fail
//	faults_on.go          enabling the injected faults in builds with the tag "faults"
package archivesvc
