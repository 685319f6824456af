// Package bench implements `holdfast bench`, which puts load on any Kafka-compatible cluster and prints throughput
// and latency. Package cli adds it to the root command, and package benchload generates the load.
//
// # Invariants
//
//  1. The command writes to a topic that it did not create only with --existing-topic. It deletes only the topic
//     that it created, by topic id if the cluster reports one.
//  2. At a fixed rate, a record's latency is measured from its scheduled send time, however late it is sent.
//  3. Exit status 0 means that every record sent was acknowledged, including those of the warm-up.
//  4. Memory use does not grow with the duration or the rate.
package bench
