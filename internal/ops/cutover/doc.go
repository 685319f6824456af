// Package cutover moves topics and groups in from another cluster: it checks, creates, compares and promotes mirrors.
// It is a client of this cluster only, whose brokers ask the source with the link's login.
//
// # Invariants
//
//  1. Every step can be repeated, and a later run finishes what an interrupted one has left.
//  2. A promotion without force makes its entry only if the source still is as it was judged: the same topics, settings,
//     ends and offsets, and no member in their groups.
//  3. The offsets of groups are only raised, and never beyond the end of a copy. Each that is changed on its way is a Change.
//  4. A comparison says which offsets it has left out.
//  5. An offset goes to another log only as far as both are known to have one history. In doubt a group repeats records.
//
// # File map
//
//	link.go       Link: calls, its status, and waiting
//	borrowed.go   what the way back uses of it, and the topics that it has closed
//	sight.go      what the source says of some topics at one time
//	check.go      what would not work here
//	settings.go   which settings of the source do not come along
//	access.go     users, ACLs and quotas that are missing, and their file
//	readers.go    who may read on one side only, and defaults that keep less here
//	room.go       how many bytes have to fit
//	create.go     mirrors and standbys; the throttle; the end of a link
//	omitted.go    topics of the source that a pattern or a link leaves out
//	verify.go     compares both sides
//	losses.go     stored ranges: accepting them, and saving late records
//	tally.go      judges the digests of one partition
//	groups.go     moves the offsets of groups
//	group_settings.go and their settings
//	history.go    up to where an offset means the same on both sides
//	starts.go     raises them to the starts after a promotion by force
//	positions.go  the offsets in deleted mirrors: for a new copy, or for the source
//	border.go     groups and producers on both sides of a promotion of some topics
//	obstacles.go  judges whether mirrors may be promoted
//	left_out.go   what the loss window of a standby does not hold for
//	schemas.go    the copy of the schemas that a promotion waits for
//	promote.go    the order of a promotion
//	leaders.go    what the leaders here say of promoted partitions
//	overdue.go    unread records that retention would take at a promotion
package cutover
