// Package reassignment plans partition reassignments, and decides which deleted topics are purged. It does no I/O: the
// input is the metadata, the brokers' disk reports and the partitions' traffic, and the output is a Plan. Package
// reassignmentsvc runs it on the active controller.
//
// The planner starts no reassignment and keeps no state. The metadata records what operators have requested and
// which reassignments the planner started, so a new controller can continue from there. In this package, a move is
// the reassignment of one partition.
//
// Continuous balancing (type Continuous) does keep state in the controller's memory: how long an imbalance has lasted,
// and what has moved lately. It only chooses moves, which then become part of an ordinary plan.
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
//  11. A balance takes a preferred leader out of its topic's leader.racks only to relieve a full disk.
//  12. Continuous balancing stays within its budget, moves no excluded topic, and for seven windows returns no
//     replica to a broker that gave it up, except to spread it over the racks.
//  13. A broker without a rack adds no rack to a partition. A partition that gets a replica there is marked as narrowed.
//
// # File map
//
//	plan.go             the input and the resulting plan
//	layout.go           the planner's model of brokers and partitions
//	vacate.go           moving replicas off drained and dead brokers
//	full_disks.go       moving replicas off full disks
//	racks.go            spreading partitions over the racks
//	balance.go          the steps of a balance; balancing by bytes or by count
//	topic_spread.go     spreading each topic evenly, where no traffic is known
//	traffic.go          traffic figures and hot partitions
//	goals.go            the goals of a balance with traffic figures, and the cost of missing them
//	targets.go          each broker's share of a goal
//	search.go           the search for leader changes and moves that lower that cost
//	swap.go             exchanging two partitions where no single step helps
//	displace.go         trying to move a large partition at the expense of small ones
//	diffuse.go          balancing between partners on the placement ring
//	leaders.go          balancing preferred leaders
//	leader_racks.go     the topic setting leader.racks
//	continuous.go       the state and the decisions of continuous balancing
//	needs.go            which imbalances are large and have lasted
//	choices.go          the moves that continuous balancing has chosen, and its budget
//	next.go             which moves start now, and the concurrency limits
//	resume.go           reusing a plan for further steps
//	stalls.go           detecting and explaining stalled moves
//	replica_removal.go  whether an operator's reassignment may remove the last intact replica
//	purge.go            which deleted topics are purged
//	empty_topics.go     which deleted topics never had a record
//	status.go           the plan as shown to operators
//	continuous_status.go  continuous balancing as shown to operators
package reassignment
