// Package dropadvice explains which records producers have dropped or may drop, and gives the fix in the settings
// of each client library. The CLI, the health check, `holdfast doctor` and the console call it. It does no I/O.
//
// # Invariants
//
//  1. Record counts from different kinds of drop evidence are never added together.
//  2. The text and the fix of a Finding contain no string that a client has chosen.
package dropadvice
