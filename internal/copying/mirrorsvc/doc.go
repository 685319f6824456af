// Package mirrorsvc runs inside a broker and copies topics from other clusters. A link is the configured connection
// to one source cluster. The leader of each mirror partition fetches from the partition's leader at the source. The
// active controller follows the source's topics. For a standby link, which mirrors all topics that match a pattern,
// the controller also runs the sync rounds that copy the committed offsets of groups.
//
// The package does not speak Kafka's protocol to a source (package mirrorclient does). It decides neither what is
// appended (package mirror) nor when committed offsets are copied (package mirrorrounds).
//
// # Invariants
//
//  1. A replica is owned by one goroutine at a time: the router of its link, or one sourceFetcher. Other goroutines
//     read only the replica's published view.
//  2. Every interruption sends a replica back to the router, and so through the divergence check of
//     mirror.CopyState.
//  3. A partition has at most one fetch response that is appended but not yet committed.
//  4. Nothing is written to a source, and the credentials of a link are sent only to that link's source.
//  5. Evidence of lost records in a fetch response is stored in the metadata before copying continues.
//
// # File map
//
//	source.go            the interfaces that a source implements
//	service.go           the links of this broker
//	run.go               the goroutines of the links
//	replica.go           one mirror partition in one leader epoch
//	evicted_tail.go      reading a mirror's evicted records
//	eviction.go          copies of tiered topics wait for eviction
//	copier.go            the partitions of one link: routing, throttle, divergence reports
//	fetcher.go           the fetch loop for the partitions that one source broker leads
//	trim.go              following the source's log start offset
//	compaction.go        compacting only under a cleanup policy that the source has confirmed
//	link_controller.go   the controller's polling of a source, and a standby's sync rounds
//	follow.go            following the source's topics, partitions and settings
//	schemas.go           copying the source's schemas
//	subjects.go          which schema subjects belong to a link
//	replication_lag.go   a standby's replication lag (RPO), and what the lag does not cover
//	deletions.go         local deletions of committed offsets that a standby has copied
//	ranges.go            storing offset ranges that are or may be lost
//	promoted.go          the controller's monitoring of the source of promoted topics
//	unseen.go            source topics that a standby had not seen before its failover
//	sentinel.go          one stored record that proves that the source's log is unchanged
//	late.go              finding records written at the source after a promotion
//	save.go              appending those late records locally
//	groups.go            committing the source's group offsets locally
//	group_settings.go    copying the settings of groups
//	subscriptions.go     copying the subscriptions of share groups
//	group_offsets.go     reading local committed offsets, also in deleted mirrors
//	verify.go            record digests of both clusters, for mirror verify
//	failback.go          storing the steps of a failback
//	failback_check.go    whether the source still has the records of a failback
//	calls.go             requests from commands and from other brokers
//	status.go            the progress of the links
//	faults*.go           injected faults, which prove that the tests can fail
package mirrorsvc
