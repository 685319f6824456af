// Package dispatch is the leader's side of share groups (KIP-932). It keeps the sessions of workers, reads their records, stores
// the state of each share-partition at its group's coordinator, and writes dead letters.
//
// What it is not: it decides nothing about a record (package queue does) or a member (package share does), and knows no wire
// version of a client (package api does).
//
// Run gives a dispatcher its goroutines. Without it, a caller does the same by Take, Errand and Respond.
//
// # Invariants
//
//  1. An acknowledgement is confirmed when its dead letters are committed, and after them its state.
//  2. Only a leader that is not suspended delivers, and only bytes whose checksum it has just verified.
//  3. While a state cannot be stored, nothing more is acquired, and no lock that ends counts as a failed delivery.
//  4. A session that holds the last attempt of a record gets nothing else.
//  5. No segment is held between two calls, and all that waits is bounded.
//  6. A queue begins, and a record is given up or loses its body, only by settings that a controller has confirmed since that
//     became due. What is not committed is delivered only under a SettingsLease.
//  7. The blame Sole needs every other broker's word that the worker has held nothing there, for all of that attempt.
//
// # Locks
//
// Dispatcher.mu guards everything. It is never held across the disk, the network, an append or a call of a coordinator.
// A partition's own lock may be taken under it.
//
// Deviations from Apache Kafka:
//   - A dead letter is committed before its record is finished, and has the record's own headers too. While it is refused, the
//     record stays unfinished, and its reject gets REQUEST_TIMED_OUT.
//   - The in-flight limit counts unfinished records, however far apart they are. While several sessions read a partition, one
//     holds at most half of it.
//   - A worker gets more than its limit of records only once it has shown that it is quick enough, and less after its locks expire.
//   - A last attempt that ends without a word counts only if its worker held nothing else.
//   - A lock is extended by the time for which a quota mutes its connection.
//
// # File map
//
//	dispatcher.go  the type, its lock and its time
//	session.go     sessions, and the partitions in them
//	exchange.go    one request, from its acknowledgements to its reply
//	look.go        what a fetch takes
//	pace.go        how much a worker gets
//	isolation.go   records of open and aborted transactions
//	blame.go       locks that end without a word
//	solo.go        workers that are reserved for suspects
//	reserved.go    the other end of that
//	read.go        batches, verified and without their holes
//	partition.go   a share-partition in memory
//	alarms.go      when each has something to do
//	errand.go      requests to other brokers
//	store.go       loads and writes of states
//	begin.go       where a queue without a state begins
//	confirm.go     decisions that wait for confirmed settings
//	letters.go     dead letters, and records that are given up
//	respond.go     the other end of both
//	measure.go     figures and troubles, for operators
//	faults_on.go   planted faults, with the tag "faults"
//	run.go         the goroutines
package dispatch
