// Package permit is the gate that every removal of records or committed offsets must pass. It writes to the
// broker's log what was removed and why.
//
// The package does not decide what is due for removal. Topic settings, retention, compaction and replication decide
// that, and then request a permit.
//
// # Invariants
//
//  1. Records are removed from a log or a data directory only with a Permit. Package lint rejects other ways of
//     deleting files, and its exemptions.txt lists the code that deletes files without records.
//  2. A permit belongs to one Scope, which is one open log or data directory, and ends with that Scope. Every other
//     use of a path also ends with the Scope, because the next topic of the same name has the same paths.
//  3. A removal that depends on a setting (retention, compaction, offset expiry) uses a time that was read before a
//     controller confirmed the settings. No other removal waits for a controller.
//  4. If a topic lists consumer groups in retention.groups, retention and DeleteRecords also need a Released.
//
// # Lock order
//
// No other lock is taken under the mutex of a Scope, and the mutex is never held during disk I/O.
package permit
