// Package restoresvc restores topics from a restore point, and runs inside every broker. A restore is a mirror link
// whose source is the restore point. Package mirrorsvc copies the records. The active controller then commits the
// offsets of the groups, and opens the topics for writes. Package archivesvc passes the users' calls to this
// package.
//
// # Invariants
//
//  1. A restore never writes to its object store.
//  2. The topics of a restore open together, and only when every partition has reached its end offset in the
//     restore point. If an operator opens them earlier, the loss ledger records that.
//  3. A restore overwrites nothing: no existing topic, user, quota or group setting, and no higher committed
//     offset.
//  4. All state that a restore needs to continue is in the metadata.
//  5. The restore point's schemas are in the schema registry before any restored topic exists.
//
// # File map
//
//	service.go          the Service, and the status of restores
//	run.go              the active controller's loop over the running restores
//	plan.go             planning and starting a restore
//	attach.go           tiered topics whose records stay in the store
//	existing.go         how an existing topic relates to the backed-up topic of its name
//	same_name.go        warnings of other backed-up topics with a planned topic's name
//	losses.go           warnings of lost records that an earlier restore point has
//	damage.go           expired restore points, and warnings of damaged objects
//	partial.go          backed-up topics that were partial copies or mirrors
//	access.go           users, ACLs and quotas
//	group_settings.go   the settings of groups
//	group_offsets.go    the plan for restoring only the offsets of one group
//	resume.go           where the groups of restored topics resume
//	pause.go            keeping deletion.paused
//	schemas.go          merging the restore point's schemas into the registry
//	throttle.go         the rate limit of a restore
//	source.go           a restore point as the source of a mirror link
//	skip.go             going on after damaged objects
//	finish.go           committing the offsets of groups, and ending a restore
package restoresvc
