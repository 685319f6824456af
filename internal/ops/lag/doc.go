// Package lag computes how far consumer groups and share groups are behind, and why. It queries a cluster as a
// Kafka client, and returns plain values that the command line and the web console each format in their own way.
//
// # Invariants
//
// A value that cannot be determined is Unknown, never 0. An unresponsive broker, or a group or topic that the user
// may not describe, makes only the affected values unknown.
//
// The subscriptions and assignments that members have sent may be huge. Memory use is therefore proportional to the
// partitions that exist in the cluster, not to those that members name (see described.go).
package lag
