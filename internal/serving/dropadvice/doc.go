// Package dropadvice explains the errors and risks of producers, and gives the fix in the settings of each client
// library. It also words the warning about a missing topic, and why a client is refused. The CLI, the health check,
// `holdfast doctor` and the console call it. It does no I/O.
//
// # Invariants
//
//  1. Record counts from different kinds of drop evidence are never added together.
//  2. The text and the fix of a producer's Finding contain no string that a client has chosen.
//  3. Only records that are certainly gone are called dropped. A count of attempts is a number of sends, never of records.
package dropadvice
