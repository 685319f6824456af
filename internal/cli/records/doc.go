// Package records is holdfast produce and holdfast consume.
//
// # Invariants
//
//  1. produce exits 0 only if every input record was acknowledged, and always
//     says how many were acknowledged, refused, and neither.
//  2. With an unacked file, a record is durable in it before it is sent, and
//     leaves it only after it was acknowledged. A crash at any point leaves too
//     much in the file, never too little.
//  3. consume --group commits a record only after it was written to stdout.
//     With --share-group it accepts one only then, or when the command of --exec has succeeded.
//     It writes none that it could not decode because the registry was unavailable.
//
// # Locks
//
// producing.mu, waits.mu, refusals.mu, intake.mu and ledger.mu are leaves; no wait happens under them.
//
// # File map
//
//	commands.go        the commands that this package adds
//	produce.go         produce: flags, client options, connecting
//	produce_run.go     produce: reading, sending, waiting, counting
//	produce_input.go   produce: bytes into records, with their places
//	produce_jsonl.go   produce -f jsonl
//	produce_csv.go     produce --csv
//	produce_csv_lines.go    its lines, and which of them are empty
//	produce_waits.go   produce: what is waited for
//	produce_refusals.go  produce: the broker's message in a refusal that is retried
//	produce_transaction.go  produce --transaction
//	produce_leader.go  produce: a leader that is frozen is left
//	ledger.go          the unacked file
//	ledger_pipe_*.go   from a pipe into the unacked file, in the kernel
//	consume.go         consume
//	consume_group.go   consume: --group
//	consume_share.go   consume: --share-group, before it joins
//	consume_worker.go  consume: --share-group, its records and their locks
//	consume_exec.go    consume: --exec, a command for each job
//	job_*.go           consume: --exec, the command's process group
//	consume_intake.go  consume: --exec, one job at a time
//	consume_committed.go  consume: --read-committed, its end and its waits
//	consume_decode.go  consume: --decode, and where it stops
//	consume_types.go   consume: the flags of decoding, .proto files and numbers
//	printer.go         the formats of records, also for archive cat
//	printer_decoding.go the same with decoding, for other commands
//	consume_wait.go    consume: what it says while the broker is away
package records
