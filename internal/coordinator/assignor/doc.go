// Package assignor decides which member of a group should read which partition. It is pure, and knows nothing of epochs,
// heartbeats or records: package consumer moves the members to what it says.
//
// # Invariants
//
//  1. Every partition of a topic with subscribers goes to exactly one of them.
//  2. Members that hold a result get the same result again, so a new coordinator moves nothing.
//  3. Uniform is balanced: no partition could go to a subscriber that has two fewer than its holder.
//  4. Uniform is sticky: among members with one subscription, no balanced result moves fewer partitions.
//  5. Range gives the same partition numbers of topics with the same size and subscribers to the same member.
//
// Deviations from Apache Kafka:
//   - Uniform places a partition that has to move in a rack that has a replica of it, where balance allows.
//
// The assignor uniform decides in uniform.go how many partitions each member gets, and in deal.go which: by promises and racks.
package assignor
