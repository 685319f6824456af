// Package trail keeps the audit log in a file.
//
// What it is not: it does not decide what the log says (audit does), and no part of the
// broker relies on it: a full disk loses lines of the audit log and nothing else.
//
// # Invariants
//
//  1. Who reports an event waits for a lock that is held for no disk, and for nothing else.
//  2. Every line that Written counts is on stable storage. Lines that wait are bounded;
//     what comes above is counted in Lost, and the log says how many are missing.
//  3. The file and its older parts take at most Options.Bytes. After a crash the file ends
//     with a whole line.
//  4. Refused access and failed logins, which anybody can cause, push no change out of the log.
//
// oldest.go says what is kept longer than the rest.
package trail
