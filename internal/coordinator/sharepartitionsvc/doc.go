// Package sharepartitionsvc is the partition leader's side of share groups (KIP-932). It keeps share sessions,
// reads records for share consumers, stores the state of each share-partition at the group's coordinator, and
// writes dead letters. Package api calls it for ShareFetch and ShareAcknowledge requests.
//
// The decisions about records are made in package sharepartition, and the decisions about members in package
// sharegroup. Wire versions of clients are handled in package api.
//
// Run starts the goroutines of a Dispatcher. A caller that does not use Run drives the Dispatcher through Take,
// Task and Respond.
//
// # Invariants
//
//  1. An acknowledgement is confirmed only after its dead letters, and then the share-partition state, are
//     committed.
//  2. Records are delivered only by a leader that is not suspended, and only directly after their checksum was
//     verified.
//  3. While a share-partition's state cannot be stored, no records are acquired, and an expired lock does not count
//     as a failed delivery.
//  4. A session that holds a record in its last delivery attempt gets no other records.
//  5. No log segment is held between two calls, and every backlog is bounded.
//  6. Three decisions use only group settings that a controller has confirmed after the decision became due:
//     choosing the first offset of a share-partition, dropping a record, and writing a dead letter without the
//     record's content. Records of open and aborted transactions are delivered only within a SettingsLease.
//  7. A failure counts as sharepartition.SilentSole only if every other broker has confirmed that the consumer held
//     no record there during the whole attempt.
//
// # Locks
//
// Dispatcher.mu guards all state. It is never held during disk or network I/O, an append, or a call to a
// coordinator. A partition's own lock may be taken while Dispatcher.mu is held.
//
// Deviations from Apache Kafka:
//   - A dead letter is committed before its record is finished, and also carries the record's own headers. While
//     the dead letter is refused, the record stays unfinished, and the acknowledgement that rejected it gets
//     REQUEST_TIMED_OUT.
//   - The in-flight limit counts unfinished records, however far apart their offsets are. While several sessions
//     read a partition, each session holds at most half of the limit.
//   - A consumer gets more records than it requested only after it has proved fast enough, and gets fewer after its
//     locks expire.
//   - A last delivery attempt that ends without an acknowledgement counts only if the consumer held no other
//     record.
//   - An acquisition lock is extended by the time for which a quota throttles the consumer's connection.
//
// # File map
//
//	dispatcher.go          the Dispatcher, its lock and its clock
//	session.go             share sessions and their partitions
//	exchange.go            one request, from its acknowledgements to its response
//	fetch.go               acquiring records for a ShareFetch
//	pace.go                how many records a consumer gets
//	isolation.go           records of open and aborted transactions
//	lock_expiry.go         locks that end without an acknowledgement
//	reservation_local.go   reserving a consumer to test a suspected poison record
//	reservation_remote.go  reservations that other brokers have requested
//	read.go                reading and verifying batches, and finding their records
//	partition.go           a share-partition in memory
//	alarms.go              the timers of share-partitions
//	task.go                disk reads and requests to other brokers, with retries
//	store.go               loading and writing share-partition states
//	start_offset.go        the first offset of a share-partition without a state
//	confirm.go             decisions that wait for confirmed group settings
//	dead_letters.go        writing dead letters, and dropping failed records
//	respond.go             serving state writes, dead letters and reservations for other brokers
//	measure.go             statistics and problems, for operators
//	faults_on.go           injected faults, with the build tag "faults"
//	run.go                 the goroutines
package sharepartitionsvc
