// Package records implements `holdfast produce` and `holdfast consume`. Package cli adds them to the root command,
// and package archives uses the Printer.
//
// # Invariants
//
//  1. produce exits with status 0 only if every input record was acknowledged. It always reports how many records
//     were acknowledged, rejected, and neither.
//  2. With --unacked-file, a record is durable in that file before it is sent, and is removed only after it was
//     acknowledged. A crash at any point may leave extra records in the file, but never loses one.
//  3. consume --group commits a record's offset only after the record was written to stdout. With --share-group it
//     accepts a record only then, or when the command of --exec has succeeded. It prints no record that it could
//     not decode because the schema registry was unavailable.
//
// # Locks
//
// producing.mu, waits.mu, ackErrors.mu, intake.mu and ledger.mu are leaf locks: no other lock is taken, and nothing
// blocks, while they are held.
//
// # File map
//
//	commands.go              the commands that this package adds
//	produce.go               produce: flags, client options, connecting
//	produce_topic.go         produce: looking a topic up before its first record
//	produce_run.go           produce: reading, sending, waiting, counting
//	produce_input.go         produce: splitting the input into records, with their input positions
//	produce_jsonl.go         produce -f jsonl
//	produce_csv.go           produce --csv
//	produce_csv_lines.go     produce --csv: reading lines, and counting the empty ones
//	produce_encode.go        produce --encode
//	produce_partition.go     produce: choosing partitions, and checking the partitioner
//	produce_waits.go         produce: reporting what the command is waiting for
//	produce_retry_reason.go  produce: capturing the broker's message for an error that is retried
//	produce_transaction.go   produce --transaction
//	produce_leader.go        produce: abandoning a leader that is frozen
//	ledger.go                the unacked file
//	ledger_pipe_*.go         moving data from a pipe into the unacked file within the kernel
//	consume.go               consume
//	consume_topics.go        consume: resolving the names and patterns of topics
//	consume_group.go         consume --group
//	consume_share.go         consume --share-group: checks and start offsets before joining
//	consume_share_member.go  consume --share-group: acquiring, renewing and acknowledging records
//	consume_exec.go          consume --exec: running a command for each record
//	exec_*.go                consume --exec: the command's process group
//	consume_intake.go        consume --share-group: acquiring no records ahead
//	consume_committed.go     consume --read-committed: finding the end, and waiting for transactions
//	consume_decode.go        consume --decode, and the errors that stop it
//	consume_filter.go        consume --key, --value, --header and --field
//	consume_types.go         consume: the flags for decoding, .proto files and numbers
//	printer.go               the output formats of records, also used by archive cat
//	printer_decoding.go      printing with decoding, for other commands
//	consume_wait.go          consume: messages while the broker is unreachable
package records
