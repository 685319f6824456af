// Package drop infers, from a broker's produce responses and from client telemetry, which records producers have
// dropped (decisions/0062). It does no I/O: its caller, package dropsvc, supplies the time, the file and the
// communication with other brokers.
//
// A Tracker holds the evidence that one broker has collected. Merge combines one Part from each broker into a
// Report for the cluster.
//
// Invariants
//
//  1. Counts of different kinds of evidence are never added together.
//  2. Evidence is removed only by Accept or Expire, and is never evicted. Evidence from a timed-out PendingRetry is
//     also removed when its sequences turn out to be stored.
//  3. Every table has a size limit, of which each user gets a share.
package drop
