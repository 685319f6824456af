// Package bench is the command bench: it loads any cluster that speaks Kafka's protocol, and prints rate and latency.
//
// # Invariants
//
//  1. It writes to a topic that it has not created only with --existing-topic, and deletes only the one that it has
//     created: by its id, where the cluster tells one.
//  2. At a fixed rate, a record's time counts from when it was due, however late it is sent.
//  3. Status 0 means that every record that was sent was acknowledged, in the warm-up too.
//  4. Memory does not grow with the duration or the rate.
package bench
