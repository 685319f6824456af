// Package share decides about the share groups (KIP-932) of one partition of __consumer_offsets: their members, and the stored
// states of their share-partitions. It is pure, and a part of group.Machine, whose rules for records and replies it follows.
//
// What it is not: it knows no lock and no delivery. The leaders of the partitions do (package queue), and store the outcome here.
//
// # Invariants
//
//  1. Every member gets every partition of its topics. An assignment shrinks only on current metadata.
//  2. A write is taken only with the token of the last load, and only with a higher number than the write before. A reset or a
//     deletion ends the token, and needs a group without members.
//  3. Each record holds all of its key, so every compaction replays alike.
//  4. A state is created only by a reset, or for a topic that the group has subscribed to. It goes only with its topic or by request.
//  5. The memory limit refuses new members, topics and states, and never a write.
//
// Deviations from Apache Kafka:
//   - There is no assignor, no __share_group_state and no share coordinator.
//   - A topic or a partition that appears after the group's first subscription is read from its beginning.
package share
