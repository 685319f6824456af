// Package resend sends the dead letters of a share group back to their original topics, or to a retry topic, as new
// records. It also counts the dead letters that are left and that have expired. The commands and the web console
// call it.
//
// Progress is recorded in the resend ledger, a topic that is named after the dead letter topic. A run first writes
// a claim to the ledger, which names a set of dead letters and a new producer id. It then sends one batch to each
// destination partition, and records the outcomes. A run that finds a claimed batch without an outcome sends the
// same batch with the same producer id. The broker stores the batch only once, so no run has to wait for another
// run or know whether it is alive.
//
// # Invariants
//
//  1. A batch is recorded as sent only after a leader has acknowledged a batch with exactly its dead letters.
//  2. A claim is valid only if its writer had read every earlier valid claim.
//  3. A dead letter counts as sent only if a dead letter with the same origin and content was sent, by a run that
//     began after both were written to this same dead letter topic. If that is uncertain, the dead letter is sent
//     again. The one exception is a copy of a dead letter topic, such as a promoted mirror; see copied.go.
//  4. A run holds in memory one fetch response, one decompressed batch and the records of one claim (twice that
//     while it finishes another run's batch), and at most Limits.DeadLetters fingerprints.
//
// # File map
//
//	args.go            a request as given in flags or in a web form
//	plan.go            the plan, and a pass over the dead letter topic
//	send.go            claiming and sending dead letters
//	report.go          what a resend would do or has done, and its warnings
//	counts.go          the numbers of dead letters that are left, resent and expired
//	dead_letter.go     parsing and filtering dead letters, and building a batch of their jobs
//	origin.go          the topics from which jobs came, and the outcomes of their transactions
//	target.go          the destination topics, and why a job cannot go there
//	group_start.go     whether the group will receive a resent job
//	ledger.go          the entries of the resend ledger, and the state built from them
//	ledger_topic.go    reading and writing the ledger topic
//	copied.go          claims in a ledger that was mirrored or restored
//	other_ledgers.go   claims in the ledgers of other dead letter topics
//	cluster.go         requests to partition leaders, with retries
package resend
