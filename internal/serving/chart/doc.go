// Package chart holds the last hour of each topic's traffic and each group's lag on one broker, and merges the
// parts of all brokers into the Report that the console draws (decisions/0070). It does no I/O, and its types are
// not safe for concurrent use. Package chartsvc runs it.
//
// # Invariants
//
//  1. Memory is bounded: TrafficLog holds at most TopicsMax topics, and LagLog at most PairsMax pairs of group and topic.
//     EndLog holds at most PartitionsMax partitions.
//  2. A topic without traffic has no entry. A group whose lag does not change keeps one value for each of its topics.
//  3. A Point is complete only if every broker that contributes to it has measured that step. What was not measured is
//     never reported as zero.
package chart
