// Package groupconsumer manages the membership of one group that uses the consumer protocol (KIP-848): the members,
// their epochs and their partitions. The package is pure. Package group calls it, holds these groups beside the
// classic groups, and stores their offsets. Package groupassignor computes where partitions should go.
//
// A change of members, subscriptions or topics makes a new target assignment necessary. A Job computes the target
// outside any lock. Each member then reconciles through its own heartbeats: the member first revokes the partitions
// that are not in its target, and then gets the target partitions that no other member owns.
//
// A streams group (KIP-1071) is such a group whose partitions are tasks. It has a topology instead of subscriptions,
// and package streamstopology derives the tasks from that. Callers see the real partitions that the tasks read.
//
// # Invariants
//
//  1. Group epoch >= assignment epoch >= each member's epoch. New epochs are above Settings.EpochFloor.
//  2. A partition has at most one owner. The next owner gets the partition only after the previous owner has
//     revoked it or left the group.
//  3. The log stores the group epoch and two records per member, but no target assignment. Loading needs only the
//     last record of each key, and a job then recomputes the target.
//  4. A member that gets a partition back has a higher epoch than when it last owned the partition, so stale
//     commits are rejected.
//  5. A target assignment is never computed from metadata that may be older than the log.
//  6. While the log accepts no records, heartbeats renew their sessions and nothing else changes. Every request
//     that would have changed something fails.
//  7. The cost of a heartbeat grows with the member's topics and partitions, and with the logarithm of the group
//     size.
//  8. A rejected request writes nothing, and the records of a step fit into Step.Room.
//  9. The members of one process hold a task at most once between them, in any roles. Only a member that is changing
//     the task's role has both.
//  10. A streams member commits nothing if an internal topic was deleted after it got its tasks. Package group has the search
//     that checks this.
//
// model_test.go checks invariants 1 to 6 and 9 with simulated clients, lost replies and failovers, and shows that a
// planted violation of each invariant is detected.
//
// Deviations from Apache Kafka:
//   - For some seconds after a change, members get a shorter heartbeat interval than the configured one.
//   - The response to a join has no partitions yet, because a Job computes the target afterwards.
//   - A group is Stable when every member owns its target. A member whose partitions did not change may have an
//     older epoch.
//   - An offset commit for a partition that another member owns is rejected. In a transaction, all offsets of the
//     request are then rejected.
//   - If a member may still be starting to read a partition, the partition goes to the next owner only after the
//     member has acknowledged the revocation, or after a session timeout.
//   - OffsetFetch accepts an older member epoch.
//   - A member of a group that does not exist any more gets UNKNOWN_MEMBER_ID, and rejoins.
//   - A regex subscription is subject to the limits of package clientregex, and a group has at most 100 different
//     patterns.
//   - A classic group is upgraded only between two rebalances. A group is downgraded only after all members have
//     reconciled.
//   - DescribeGroups also describes these groups, using the closest state of a classic group.
//   - An empty streams group accepts another topology. Streams groups have no warm-up tasks and no client tags.
//   - If an internal topic of a running streams application is deleted, the members are removed, and it is not created again.
//   - An empty streams group refuses a commit that names a member. Without offsets, it stays until their retention has passed.
//   - The shutdown of a streams application ends after a session timeout, and not only when its group is empty.
//
// # File map
//
//	step.go        the inputs and outputs of a call
//	group.go       Group, with its epochs and deadlines
//	member.go      the state of a member, and its memory estimate
//	partitions.go  sorted lists of partitions
//	request.go     validation of a heartbeat request and of its pattern
//	heartbeat.go   ConsumerGroupHeartbeat: joining, leaving, fencing, the heartbeat interval
//	reconcile.go   one step of a member towards its target assignment
//	revocation.go  when a partition counts as revoked
//	target.go      when a target assignment is computed, and how it is installed
//	job.go         computing a target assignment from subscriptions, patterns and ACLs
//	offsets.go     which members may commit and fetch offsets
//	classic.go     members that use the classic protocol
//	embedded.go    the encoded subscriptions and assignments of classic members
//	convert.go     upgrade from a classic group, and downgrade
//	describe.go    ConsumerGroupDescribe and DescribeGroups
//	history.go     the events that explain rebalances to operators
//	codec.go       the record formats
//	replay.go      loading groups from the log
//	tasks.go       tasks as partitions, and the rules for standby tasks
//	streams*.go    the topology and the heartbeat of a streams group, its request, its job, its descriptions and its deleted topics
package groupconsumer
