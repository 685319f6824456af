// Package groupassignor holds the server-side assignors of the consumer protocol (KIP-848), "uniform" and "range".
// An assignor decides which member of a group should read which partition. Package groupconsumer calls Assign and
// then moves the members to the result. The package is pure, and knows nothing of epochs, heartbeats or records.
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
package groupassignor
