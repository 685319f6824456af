// Package push carries small batches from leaders to their in-sync followers without a fetch, and the followers' progress
// back: one stream for each leader and follower, with all of their partitions (decisions/0028).
//
// What it is not: it does not decide what is pushed or taken (partition does), and it repairs nothing. Whatever goes
// wrong here ends the pushing, and the follower's fetch goes on from where its log ends.
//
// # Invariants
//
//  1. An append never waits for a socket. It is copied into the stream's buffer, which has a bound; what finds no room is fetched.
//  2. A report is partition.Progress: on stable storage, and matched in the epoch that it names. It does not wait for records.
//  3. A partition that is being pushed has a slot. Its pushing is ended when the follower refuses a piece, the leader refuses
//     a report, the stream is lost, or nothing was pushed between two sweeps.
//  4. A stream is lost when a piece has no report at the second sweep after it.
//
// Sender and Receiver send nothing and wait for nothing. Streams drives them with goroutines, package sim with one event
// after the other.
//
// # Lock order
//
// The partition's, then that of a Sender or a Receiver, which is a leaf.
package push
