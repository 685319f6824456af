// Package verifier implements `holdfast verify`. It writes records to any cluster that speaks the Kafka protocol,
// reads them back, and has package history check the result.
//
// Each partition has its own sequence of record counters, so that counters and offsets grow together and the
// checker can compress them. Writes use the franz-go producer, as an application would. Reads are individual Fetch
// requests on separate connections, because a consumer would silently reset its position after a log truncation,
// which is exactly what has to be detected.
//
// # Invariants
//
//   - A record is reported as lost only if a read has proved the loss. Records that the read could not reach are
//     undecided, and then so is the result.
//   - Records that this run did not write are never judged.
//   - Memory is bounded by the limit on unacknowledged records and by historyMax.
//
// # Locks
//
// Verifier.mu guards the checker and the per-partition state. While it is held, only the lock of the ackfile.Writer
// is taken, and nothing blocks.
package verifier
