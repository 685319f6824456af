// Package broker holds the partitions that this broker hosts and keeps them what
// the metadata says: it opens them, has them lead or follow, reconfigures and
// deletes them as the metadata log moves on. It asks the controller for what they
// want: other in-sync replicas, a mark on a replica that has lost records.
//
// What it is not: it decides nothing; placement, leaders and configurations are
// records that controller decided. It fetches nothing; package fetcher does.
//
// Invariants
//
//  1. A look-up costs no lock: the table of partitions is immutable and replaced
//     as a whole, once per change of metadata.
//  2. A partition is found only when its log is open here.
//  3. A deleted partition's journal entries are fenced before its directory is
//     moved aside, so that no replay brings dead bytes back.
//  4. Only what an entry of the metadata log has deleted is deleted. A directory
//     of a topic that the metadata does not know is reported and stays. The same
//     goes for a replica that was moved away, and that goes only when a new copy or this broker has read all records elsewhere.
//  5. A change of the ISR counts when the metadata that shows it is applied; the
//     answer to the proposal only ends the asking. A proposal whose outcome nobody
//     knows is sent again until the metadata has moved on, and a refusal is believed
//     only when no other copy of the proposal can be decided.
//  6. A replica that has lost records is emptied only when the metadata marks it as
//     lost, so that it counts for no election, and enough others have everything.
//     The marks that are due at a start are made before the broker counts as caught
//     up.
//  7. A topic that is deleted and kept is replicated like any other. ByName and ServedByID do not find it, from
//     the moment at which the metadata is told. Directories are named by Topic.Dir, never by the topic's name.
//  8. An open partition gets its settings and its role without waiting for any other log, so they may be of newer
//     metadata than Applied says, and never of older. assign.go has the rules.
//
// Deviations from Apache Kafka:
//   - The directory of a topic that the metadata does not know is never deleted. It
//     is set aside when its name is used again.
//
// File map
//
//	broker.go     the table, look-ups
//	reconcile.go  metadata deltas into logs that are opened and deleted
//	reconcile_partitions.go  the same for single partitions of a topic that stays as it is
//	assign.go     the settings and roles of open partitions
//	report_defaults.go  tells the controller what the file says of retention and the like
//	invalid_settings.go  topics whose settings cannot be obeyed as they are written
//	role.go       the role that the metadata gives a partition: a value
//	demotion.go   where a demoted broker stays in the ISR
//	isr_changes.go  changes of ISRs that partitions want: values
//	proposals.go  the same, to the controller
//	damaged.go    replicas that have lost records, or do not open: values
//	damage.go     the same, told to the controller, and filled again
//	failed.go     replicas that fail while their logs are open
//	starved.go    followers whose disk is full
//	cached.go     partitions in page-cache mode: noted before they are
//	repair.go     the broker's side of package repair, which finds and repairs corrupt records
//	losses.go     what goes into the loss ledger before a leader goes on
//	replaced_replicas.go  whether a replica that was replaced meanwhile may be deleted
//	retained_replicas.go  removed replicas that stay until the others have been read
//	joining.go    replicas that a move adds read the files that they have from before
//	tails.go      what followers have set aside, on its way into the loss ledger
//	deleted.go    directories of deleted topics and replicas
//	strays.go     directories that belong to no replica
//	renamed.go    topics that are deleted and kept, or undeleted
//	applied.go    how far the partitions are
//	group_retention.go  retention asks the groups that topics name
//	producers.go  the bound on what all partitions remember of producers
//	upkeep.go     retention, expiry and lagging replicas, on timers
//	tier.go       what the broker knows of tiered partitions
//	tier_start.go  leaders create the records of tiered partitions, and raise their log starts
//	tier_evict.go  eviction, and what eviction waits for
//	tier_recovery.go  a leader's log is made to continue the store's records
//	yield.go      a leadership that the controller asks this broker to give up
//	confirm.go    when settings may be deleted by: the time, and the word of the controller
//	directory.go  the data directory, described
//	isolated.go   cut off from the controller
//	run.go        the goroutines
//	mirrors.go    mirrors follow the log starts of their sources
//	old_copies.go  when the copy may go that a replica has set aside
package broker
