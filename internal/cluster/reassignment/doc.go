// Package reassignment plans partition reassignments, and decides which deleted topics are purged. It does no I/O: the
// input is the metadata and the brokers' disk reports, and the output is a Plan. Package reassignmentsvc runs it on the
// active controller.
//
// The package starts no reassignment and keeps no state. The metadata records what operators have requested and
// which reassignments the planner started, so a new controller can continue from there. In this package, a move is
// the reassignment of one partition.
//
// # Invariants
//
//  1. A move keeps the replication factor, and its target contains only live brokers.
//  2. A leaderless partition is not moved. Neither is a partition that an operator is reassigning, unless its topic
//     is deleted.
//  3. Only the replacement of a dead broker may reduce the number of racks that a partition spans.
//  4. No move fills a disk beyond its limit. Incoming replicas count as used space, and replicas that are about to
//     be removed do not count as free space. A broker that does not reply to the request for its disk report gets
//     no replicas.
//  5. Canceling or retargeting a move never removes a complete replica if fewer than min ISR complete replicas
//     would remain.
//  6. A balance terminates: it moves no replica twice, and moves no deleted topic. It pauses while a broker is
//     unavailable.
//  7. Each broker sends or receives at most movesPerBroker large partitions at once, or more small ones. Waiting
//     and stalled moves do not count. The same number of moves may start in addition for partitions below min ISR.
//  8. Equal inputs produce equal plans.
//  9. A running move, including an operator's, either makes progress or is listed as stuck.
//  10. If racks and disk space allow, a new replica goes to a partner of the other replicas' brokers, that is, to a
//     nearby broker on the placement ring (package placementring).
//
// # File map
//
//	plan.go             the input and the resulting plan
//	layout.go           the planner's model of brokers and partitions
//	vacate.go           moving replicas off drained and dead brokers
//	full_disks.go       moving replicas off full disks
//	racks.go            spreading partitions over more racks
//	balance.go          balancing replicas across brokers
//	diffuse.go          balancing between partners on the placement ring
//	leaders.go          balancing preferred leaders
//	next.go             which moves start now, and the concurrency limits
//	resume.go           reusing a plan for further steps
//	stalls.go           detecting and explaining stalled moves
//	replica_removal.go  whether an operator's reassignment may remove the last intact replica
//	purge.go            which deleted topics are purged
//	status.go           the plan as shown to operators
package reassignment
