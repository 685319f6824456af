// Package mirror copies topics from other clusters. The leader of each partition fetches from the source's leader, and the
// active controller follows the source's topics and makes the rounds of a standby.
//
// What it is not: it speaks no protocol to a source (remote does), and decides neither what is appended (convert) nor when
// offsets are copied (rounds).
//
// # Invariants
//
//  1. A replica belongs to one goroutine at a time: its link's router, or one lane. Others see what it shows.
//  2. Whatever interrupts a replica sends it back to the router, and so through the check of convert.Course.
//  3. A partition has at most one reply that is appended and not committed.
//  4. Nothing is written to a source, and nothing of a link's login leaves this broker but to its source.
//  5. What an answer shows of a loss is stored before the copy goes on.
//
// # File map
//
//	source.go    what a source has to offer
//	service.go   the links of this broker
//	run.go       their goroutines
//	replica.go   one partition in one leader epoch
//	copier.go    the partitions of one link: routes, throttle, divergences
//	lane.go      those that one broker of the source leads
//	trim.go      following the source's log start
//	compaction.go only under a policy that the source has confirmed
//	keeper.go    the controller's look at a link, and a standby's rounds
//	follow.go    topics, partitions and settings of the source
//	schemas.go   its schemas
//	subjects.go  which subjects belong to a link
//	window.go    what a standby's loss window holds for
//	deletions.go offsets of a standby that somebody deletes here
//	ranges.go    storing what is known of a loss
//	promoted.go  the controller's watch on the source of promoted topics
//	witness.go   one record that vouches for the source's history
//	late.go      records that only the source has after a promotion
//	save.go      appending those here
//	groups.go    committing offsets of groups here
//	group_settings.go their settings
//	subscriptions.go the topics that share groups read
//	positions.go reading them, also in mirrors that were deleted
//	verify.go    digests of both sides, for mirror verify
//	returns.go   the stored steps of a way back
//	returned.go  whether the source keeps what has gone back
//	calls.go     what commands and other brokers ask
//	status.go    how far the links have come
//	faults*.go   planted faults, for proving the tests
package mirror
