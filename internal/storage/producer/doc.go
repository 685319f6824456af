// Package producer remembers, for one partition, what each idempotent producer
// appended last, and decides whether a produced batch is appended, acknowledged as
// a retry, or refused (KIP-98, KIP-360). Decide in decide.go has all rules for that, in their order.
//
// What it is not: it has no file, lock, clock or goroutine, and it hands out no
// producer ids. The log keeps the encoded tables beside its segments; the
// partition asks Decide before an append, and the log calls Apply after it.
//
// The table is a fold over the log: the same batches in the same order give the
// same table on every replica, so that every possible leader answers a retry
// alike. Four things are not in the log and therefore differ by what a replica
// has seen: when an append happened (only expiry looks at it), who wrote, what expired, and
// what was there before the oldest batch it still has.
//
// # What survives a restart
//
// Kafka's own .snapshot file holds the last batch of each producer and nothing
// of the four before it. A retry of one of those four, sent to a broker that
// restarted, would be called out of order, and clients answer that by writing
// the record again under a new epoch: a duplicate. The window (EncodeWindow)
// therefore keeps all five, and the file of Kafka's format is written beside it
// for Kafka's tools. Recovery takes the newest readable window at or below the
// recovery point and Applies every later batch; a table from Decode alone is
// correct for the last batch only and accepts any unknown producer.
//
// A window above the end of the log describes a history that was cut off. Whoever
// cuts a log deletes the windows above the cut before anything is appended: the
// log may grow to the window's offset again with other batches, and then nobody
// can tell that it is the wrong one. The model shows the trace.
//
// # Duplicates
//
// Numbers alone do not prove a repetition: producer ids can be guessed, and some clients use a
// sequence twice. Decide has the partition compare the records, and compares their checksum if they were deleted or
// compacted (docs/internals/decisions/0011-compared-retries.md).
//
// # Unknown producers
//
// A batch whose producer the table does not know and whose sequence is not 0
// continues something that this partition has forgotten, or never had. Kafka
// accepts it always. Here it is accepted, and counted, only where something
// that could be it was forgotten: by expiry, by eviction, or
// because the table does not reach back to the start of the partition, or was made
// from a log in which compaction has removed batches. Else
// it is OUT_OF_ORDER_SEQUENCE_NUMBER, as it is for a transactional producer of
// Kafka 4: an earlier batch of that producer is missing, and accepting this one
// would hide it.
//
// A producer that is older than the topic may have written to another one of that name. It
// begins anywhere, provided that nothing of it is on its way before: Refusals are a
// connection's memory for that (docs/internals/decisions/0010-remade-topics.md).
//
// # Transactions
//
// The table has the open transactions in the order of their first offsets, and those whose
// markers may not be committed yet. What only a leader knows is in a LeaderTxns: which transaction the
// coordinator named for the open batches, which markers were written in this leader epoch, and
// what is in doubt. Decide and LeaderTxns.DecideMarker use it to decide which batches and markers are written.
//
// Invariants
//
//  1. Decide changes nothing. Apply is the only way in, and it is called with
//     batches that are in the log.
//  2. Every remembered batch was in the log when it was applied; the caller
//     reloads the table when it cuts the log. An Original never has
//     an offset at or above End.
//  3. Within one epoch the remembered batches of a producer are consecutive, unless
//     compaction has removed some: each begins at the sequence after the previous one's last.
//  4. Apply of a batch below End does nothing: a scan may start anywhere below
//     a snapshot.
//  5. The number of producers is bounded. The one that was silent for longest is
//     forgotten first; one with an open transaction is never forgotten.
//  6. Bytes is not less than the memory that the producers take, but for room in a map that has been larger.
//     The broker bounds the sum over its partitions (docs/internals/decisions/0052-producers-have-a-bound.md).
//
// # File map
//
//	decide.go        whether a produced batch is appended, acknowledged as a retry, or refused
//	table.go         the table of producers, and how batches and markers change it
//	entry.go         the state of one producer
//	checksums.go     the checksums of remembered batches, for replicas and across compaction
//	owner.go         which user owns a producer epoch
//	refusals.go      a connection's refused batches that have to come again
//	progress.go      how far a producer's batches are committed
//	memory.go        the table's memory use, and evicting producers to lower it
//	transactions.go  the open and the recently ended transactions
//	leader_txns.go   what a leader knows about transactions in its epoch
//	marker.go        whether a transaction marker is written
//	in_doubt.go      transactions whose marker may be lost
//	window.go        the encoding of the whole table
//	snapshot.go      Kafka's .snapshot file
//	errors.go        the errors of decoding
//
// Deviations from Apache Kafka:
//   - An unknown producer may begin with a sequence other than 0 only if the table
//     may have forgotten or missed it, or if it is older than the topic. Otherwise the answer
//     is OUT_OF_ORDER_SEQUENCE_NUMBER.
//   - A silent producer is forgotten by the broker's clock, not by the timestamps
//     of its batches.
//   - A partition remembers 10,000 producers and forgets the most silent one first.
package producer
