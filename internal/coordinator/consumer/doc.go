// Package consumer decides about the members of one group of the consumer protocol (KIP-848): who is in it, which epoch each
// has, and which partitions. It is pure. Package group holds such groups beside the classic ones and keeps their offsets;
// package assignor says where partitions should go.
//
// A change of members, subscriptions or topics makes a new target assignment due. A Job computes it outside any lock. Each
// member then moves to its target by its own heartbeats: it gives up what it has too much, and gets what nobody else holds.
//
// # Invariants
//
//  1. Group epoch >= assignment epoch >= each member's epoch. New epochs are above Settings.EpochFloor.
//  2. A partition has at most one holder, and goes to the next only when the last has given it up or is no member any more.
//  3. The log has the group's epoch and two records for each member, and no target assignment. A load needs only the last
//     record of each key, and a job then finds the target again.
//  4. A member that gets a partition back has a higher epoch than when it last held it, so old commits are refused.
//  5. No target is computed from metadata that may be older than the log.
//  6. While the log takes no records, heartbeats renew their sessions, nothing else changes, and no request that would
//     have changed something succeeds.
//  7. The work of a heartbeat grows with its member's topics and partitions, and with the logarithm of the group's size.
//  8. A refused request writes nothing, and the records of a step fit into Step.Room.
//
// model_test.go tries invariants 1 to 6 with clients, lost replies and fail-overs, and refutes a mutant of each.
//
// Deviations from Apache Kafka:
//   - For some seconds after a change, members are told a shorter heartbeat interval than the configured one.
//   - A group is Stable when every member holds its target. One whose partitions did not change may have an older epoch.
//   - An offset for a partition that another member holds is refused; in a transaction, all offsets of the request are.
//   - A partition that a member may still be taking up goes to the next when it has acknowledged that, or after a session.
//   - OffsetFetch is answered for an older member epoch.
//   - A member of a group that is gone gets UNKNOWN_MEMBER_ID, and joins again.
//   - A pattern has the bounds of package pattern, and a group has at most 100 different ones.
//   - A classic group is converted only between two rebalances, and back only when its members have settled.
//   - DescribeGroups describes these groups, with the nearest state of a classic one.
//
// # File map
//
//	step.go        what goes in and comes out
//	group.go       Group, its epochs and deadlines
//	member.go      a member, and what it weighs
//	partitions.go  sorted lists of partitions
//	request.go     the form of a heartbeat; patterns
//	heartbeat.go   ConsumerGroupHeartbeat: joining, leaving, fencing, the interval
//	reconcile.go   one step of a member towards its target
//	release.go     when a member has given a partition up
//	target.go      when a target is computed, and how it is adopted
//	job.go         the computation: subscriptions, patterns, rights
//	offsets.go     whose commits and fetches count
//	classic.go     members that speak the classic protocol
//	embedded.go    their subscriptions and assignments as bytes
//	convert.go     from a classic group and back
//	describe.go    ConsumerGroupDescribe, DescribeGroups
//	codec.go       the records
//	replay.go      from the log
package consumer
