// Package cutover migrates topics and groups from another cluster: it checks, creates, verifies and promotes
// mirrors for the `holdfast mirror` commands. It is a client of this cluster only. The brokers query the source
// with the link's credentials.
//
// # Invariants
//
//  1. Every step can be repeated, and a later run finishes the work of an interrupted run.
//  2. A promotion without force is committed only if the source is still as it was when checked: the same topics,
//     settings, end offsets and committed offsets, and no members in the groups that read the topics.
//  3. Committed offsets are only raised, and never beyond the end of a mirror. Every offset that is adjusted during
//     the migration is reported as a Change.
//  4. A comparison reports which offsets it has left out.
//  5. A committed offset is carried to another log only as far as both logs are known to have the same records. If
//     that is uncertain, the group reads records again instead of skipping them.
//
// # File map
//
//	link.go            Link: calls to the brokers, the link's status, and waiting
//	failback.go        what a failback uses of a Link, and topics that a failback has closed
//	failback_window.go how long promoted topics can fail back
//	snapshot.go        the source's state of some topics at one time
//	check.go           the pre-migration check: what would not work in this cluster
//	check_output.go    how the findings of that check are printed
//	settings.go        which configs of the source are not copied, and its deletion.paused
//	access.go          missing users, ACLs and quotas, and their export file
//	readers.go         who may read in only one cluster
//	defaults.go        broker defaults, super users and schemas that do not move
//	disk_space.go      how much disk space the topics need
//	create.go          creating mirrors and standbys, the throttle, removing a link
//	omitted.go         source topics that a pattern or a link leaves out
//	verify.go          comparing mirrors with the source
//	losses.go          accepting loss ranges, and saving late records
//	comparison.go      comparing the record digests of one partition
//	groups.go          migrating the committed offsets of groups
//	resume.go          the facts from which package resume decides where a migrated group resumes
//	group_settings.go  migrating the settings of groups
//	redelivery.go      jobs that share groups get again after their migration
//	history.go         up to which offset both clusters have the same records
//	starts.go          raising committed offsets to the log start after a promotion
//	group_offsets.go   committed offsets in deleted mirrors, for a new mirror or for the source
//	partial.go         groups and producers affected by promoting only some topics
//	obstacles.go       deciding whether mirrors may be promoted
//	left_out.go        what a standby's replication lag (RPO) does not cover
//	schemas.go         the schema copy that a promotion waits for
//	promote.go         the sequence of a promotion
//	leaders.go         the state of promoted partitions at their local leaders
//	overdue.go         unread records that retention would delete at a promotion
package cutover
