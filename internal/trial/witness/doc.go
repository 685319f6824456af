// Package witness writes records to any cluster that speaks Kafka's protocol, reads them back, and has package
// history judge what it saw.
//
// Each partition has a writer of its own, so that counters and offsets grow together and the checker folds them.
// Writes go through franz-go's producer, as those of any program. Reads are single requests on other connections:
// a consumer would move its position by itself where a log was cut, and that is what has to be seen.
//
// # Invariants
//
//  1. Only what a read has proved is called lost. What it could not reach is undecided, and then so is the result.
//  2. A record that is not this run's is never judged.
//  3. Memory is bounded: by the records without an answer, and by historyMax.
//
// # Locks
//
// Witness.mu guards the checker and the lanes. Under it only the lock of the file's Writer is taken, and nothing waits.
package witness
