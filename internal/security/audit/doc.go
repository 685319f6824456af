// Package audit turns denied requests, failed authentications and administrative changes into the lines of the
// audit log. Request handlers report these events through the Log interface.
//
// The package writes no files (package auditsvc does) and makes no authorization decisions.
//
// # Invariants
//
//  1. No method of a Log blocks. An event that cannot be buffered is counted as lost.
//  2. No event contains a secret: no password, key, salt or token, and no value of a sensitive setting.
//  3. Each event is one line of JSON, whatever strings a client has sent. A line contains no character that a
//     terminal would interpret.
//  4. The first of several identical denials is logged at once, and the repeats are logged as one line with a count
//     per window. The number of lines per window is limited for each client address.
package audit
