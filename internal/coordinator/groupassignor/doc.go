// Package groupassignor holds the server-side assignors: "uniform" and "range" for consumer groups (KIP-848), and the
// task assignor for streams groups (KIP-1071). An assignor decides which member of a group should read which
// partition. Package groupconsumer calls Assign or AssignTasks, and then moves the members to the result. The package
// is pure, and knows nothing of epochs, heartbeats or records.
//
// # Invariants
//
//  1. Every partition of a topic that has subscribers is assigned to exactly one subscriber.
//  2. If the members already own a result, the assignor returns that result again, so a coordinator failover moves
//     no partition.
//  3. The uniform assignor is balanced: no partition could go to a subscriber that has two partitions fewer than
//     the partition's owner.
//  4. The uniform assignor is sticky: among members with the same subscription, no balanced result moves fewer
//     partitions.
//  5. The range assignor co-partitions: for topics with the same partition count and subscribers, a member gets the
//     same partition numbers.
//
// Deviations from Apache Kafka:
//   - When a partition has to move, the uniform assignor prefers a member in a rack that has a replica of the
//     partition, as far as balance allows.
//
// The uniform assignor works in two steps. uniform.go decides how many partitions each member gets. racks.go
// decides which partitions those are, using the previous target assignment and the racks.
//
// # Tasks
//
// tasks.go assigns the active tasks, and standbys.go then the standbys. Both find threads with min_tree.go.
//
//  1. Every task is active on exactly one member. The members' numbers of active tasks differ by at most one, and
//     no such result moves fewer active tasks.
//  2. An active task that must move goes to the first of these that has room: another thread of its process, a
//     member with its standby, a thread of that member's process, the process with the highest reported offset,
//     and the member with the fewest tasks of its subtopology. A stateless task first goes to a member that lacks its
//     share of that subtopology.
//  3. A stateful task has the configured number of standbys, or one in every other process if those are too few.
//     No process holds a task twice.
//  4. A standby moves only to a member that has at least two tasks fewer, counting both roles. In the result, no
//     such move is left.
//  5. If the previous target is a result for the same group, it is returned again, whatever offsets are reported.
package groupassignor
