// Package streamstopology validates the topology of a streams group (KIP-1071), and derives its tasks and internal
// topics from the partition counts of its source topics. The package is pure.
//
// Deviations from Apache Kafka:
//   - The size of a topology and the number of its tasks are limited.
//   - A repartition topic gets the largest count that reaches it, where Kafka's result can depend on the order of
//     the subtopologies. If the topic exists with a count that another order could give, it keeps that count.
package streamstopology
