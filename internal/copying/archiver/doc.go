// Package archiver makes the backups of a cluster. The leader of each partition uploads it and deletes its old objects, and
// the active controller makes restore points and lets them expire.
//
// What it is not: it decides neither what is uploaded nor what is deleted (catalog does), and restores nothing (restorer does).
//
// # Invariants
//
//  1. Nothing that serves a client waits for the store, but a trim while a point is being made, for trimWait at most.
//  2. A partition has one upload at a time, until the metadata here shows what became of its manifest.
//  3. A point notes log starts, then the offsets of groups, then high watermarks. In another order, a job's input would count as
//     read although its results are not in the point. The high watermark of a registry is noted when all other manifests are fixed.
//  4. Whoever adds a point or deletes anything has just listed the points, and judged them by metadata that is newer.
//  5. What the controller remembers may be lost at any time.
//  6. The flaws of a point are recorded before it counts as read.
//  7. No point waits for a deletion, and no deletion for another that the store refuses.
//
// # File map
//
//	service.go   what all parts share
//	run.go       their goroutines
//	reach.go     whether this broker can use the store
//	uploader.go  which partitions are uploaded now
//	course.go    what it remembers of a partition, and how long that waits after a failure
//	draft.go     an upload that has failed goes on where it has stopped
//	tidier.go    the leftovers of failed uploads are found and deleted
//	chore.go     the pauses and the status of each kind of deletion
//	offers.go    manifests go to the controller together
//	sweeper.go   a leader deletes
//	keeper.go    the controller's turn: when a point is made, and who owns the archive
//	expirer.go   it ends old points, and deletes them
//	emptier.go   it deletes the objects of purged topics
//	leave.go     what every deletion has to pass
//	point.go     making one
//	schemas.go   the topic of a registry is settled last; a claim needs its schemas
//	readback.go  its manifests are in the controller's store
//	checker*.go  the controller has the objects of all points read: walks, their steps, and what becomes of flaws
//	reader.go    a broker reads them, within its budget
//	yield.go     the reading takes turns with restores
//	audit.go     a leader compares its manifests with a listing
//	flaws.go     damage is recorded
//	proof.go     what was read and found, for people
//	groups.go    its offsets
//	body.go      its topics, settings and users
//	claim.go     archive init, claim and check
//	mend.go      a lost marker or claim is put back
//	held.go      which topics of a point a claiming cluster has
//	compare.go   whether it has the same records at their ends
//	adopted.go   points that a claim has not seen are judged before they expire or are deleted
//	history.go   what a shorter history deletes
//	calls.go     what commands and other brokers ask
//	readings.go  those that read a slow store for longer than a request lasts
//	status.go    how the backups are
//	faults*.go   planted faults, for proving the tests
package archiver
