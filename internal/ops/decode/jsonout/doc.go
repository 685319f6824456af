// Package jsonout writes the JSON of one decoded key or value, within limits.
//
// # Invariants
//
//  1. The first error stays, and nothing that is written after it counts.
//  2. Text that was finished without an error is no longer than Limits.Bytes.
package jsonout
