// Package partition is one replica of a topic-partition: its log, its role (it
// leads, follows, or neither) and the requests that wait for it, all under one
// mutex. What is committed is decided by isr, and a follower's step by follower; reads,
// appends, flush reports and what followers say meet here and nowhere else.
//
// What it is not: it owns no goroutine and no file, knows no wire format, sends
// nothing and makes no decision about the cluster.
//
// Invariants
//
//  1. Every acknowledgement is tied to (leader epoch, offset). A waiter of an
//     older epoch is never told "committed"; it finds out that its epoch ended.
//  2. The high watermark counts durable ends only, except in topics that are in
//     page-cache mode, which say so in every description.
//  3. Consumers never see a byte at or above the high watermark that this replica
//     knows.
//  4. Waiters complete, and others are told, after the mutex has been released.
//     Subscribers hear of whatever can change the answer to a fetch.
//  5. A follower's log changes by the leader's answers and pushes only, each of which is of
//     the present epoch and begins at the log's end. Bytes below the own high
//     watermark are never cut: the replica goes offline with them instead.
//  6. What a follower may report durable was matched with the leader in the present
//     epoch, and every epoch begins unmatched, also behind the same leader.
//  7. The committed ISR, min ISR and candidates come with Lead only, all of one
//     metadata offset.
//  8. Who reads committed records only never sees a byte at or above the last stable offset,
//     which moves only behind a committed marker. The log start never passes an open transaction.
//
// # Locks
//
//	turn    held across the disk: one change of the role, or of a follower's log, at a time
//	  mu    guards everything below it; never held across a wait
//	    log and data directory, their own short locks
//	    Throttle.mu, a leaf
//
// The one system call under mu is the page-cache write of an append, which is what
// gives records their order. Only a log is cut without mu, with the turn held and
// the role a follower's. The data directory calls Flushed with none of its locks
// held.
//
// # File map
//
//	partition.go  the type, configuration, marks
//	totals.go     the traffic of all partitions together
//	name.go       the topic's name, which deleting and undeleting change
//	suspend.go    no writes and no waiting consumers while cut off from the controller
//	role.go       leading, following, neither; flush reports; the ISR outwards
//	append.go     a produced batch: the facts for producer.Decide, and what follows from its decision
//	transactions.go  verifying transactions, the last stable offset, what is open
//	markers.go    ending transactions
//	reserve.go    what may use the reserve of a full follower
//	read.go       reads of consumers, repairs and backups, look-ups, waiting for data
//	read_follower.go  the leader's answer to a follower's fetch
//	read_tier.go  reads and look-ups of evicted records
//	read_tier_epochs.go  where a leader epoch ends among the evicted records, after a forced recovery
//	replica.go    a follower: what to fetch and what to report
//	replicate.go  a response or a push: the facts for follower.Decide, and its step
//	leader_contact.go  a follower that is out of touch sends consumers back
//	tail.go       the replica's blind spot
//	pushes.go     small batches without a fetch: when a leader pushes, and what a follower takes
//	pushes_begin.go  when a fetch turns into pushes
//	trim.go       deleting the oldest records, so that no election brings them back
//	compaction.go  compaction: what every replica has
//	tombstone_expiry.go  compaction: where tombstones have had their time
//	throttle.go   how fast replicas copy that are not in sync
//	reassign_throttle.go  how fast they copy for the planner
//	subscribers.go  who is told of changes
//	followers.go  what the leader knows of its followers
//	follower_waits.go  how long the leader waits for each of them
//	describe.go   what a person may want to know
//	producers.go  who writes with a producer id
//	group_retention.go  retention that waits for groups
//	removal.go    what coordinators are told of a raised log start
//	disk_fill.go  how full the disks are, for topics that name groups
//	mirror.go     what a link appends and trims; what others may not
//	tier.go       the offsets of a tiered partition
//	tier_end.go   whether the tiering of a partition may end
//	tier_start.go  raising the log start of a tiered partition
//	tier_times.go  the largest timestamp of the evicted records
//	tier_evict.go  eviction
//	upkeep.go     retention, expiry
//	yield.go      leaderships that are given up; acknowledgements above the high watermark
//	faults*.go    planted faults, for proving the rigs
//
// KIPs: KIP-101 and KIP-279 (epochs), KIP-207 (no latest offset that goes back),
// KIP-392 (reading from followers), KIP-497 and KIP-903 (ISR), KIP-595 (divergence
// in the fetch), KIP-966 (strict min ISR).
package partition
