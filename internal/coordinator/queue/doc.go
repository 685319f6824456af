// Package queue decides about one share-partition, which is one share group's view of one partition (KIP-932): which records are
// unfinished, who holds them, and how often they were delivered. It is pure. Package dispatch runs it on the partition's leader.
//
//	available -> offered -> acquired -> finished       accepted
//	                        acquired -> paused         released, the lock has expired, the session has ended
//	                        paused -> available        its time is up; without a backoff, at once
//	                        acquired -> archiving      rejected, or failed at the delivery limit
//	                        archiving -> finished      its dead letter is committed, or it is counted as given up
//
// What it is not: it reads no record and knows no session. The stored state lies with the group, in package share.
//
// # Invariants
//
//  1. A record is finished only when it is accepted, has a dead letter, or is counted as given up or expired. An offset without a
//     record is finished without a trace.
//  2. Each offset below next is finished, or is in exactly one run. So the memory grows with the unfinished records, however far
//     apart they are.
//  3. An unfinished record is stored as available, with the deliveries that have failed. A fail-over can only lower a count.
//  4. A pledge is kept when the dead letters that it names are committed, and after them a state that has all of it.
//  5. Nothing is delivered to a session before the coordinator has committed a call that was made after it joined.
//  6. No pause ends before its time, on whichever leader, unless the group's backoff is lowered.
//  7. A last attempt that ends without a word counts only with the blame Sole.
//
// model_test.go tries them with two leaders, a coordinator, resets and a log that loses its tail.
package queue
