// Package audit decides what the audit log says: which lines become of refused access,
// failed logins and changes by operators.
//
// What it is not: it writes no file (trail does), and it decides nothing about access.
//
// # Invariants
//
//  1. No method of a Log waits. What cannot be kept is counted as lost.
//  2. No event holds a secret: no password, key, salt or token, and no value of a
//     setting that is sensitive.
//  3. An event is one line of JSON, whatever texts a client has sent. A line has no
//     character that a terminal obeys.
//  4. Equal refusals are one line at once, and one line with a count for each window. No
//     client makes more lines in a window than are allowed for one address.
package audit
