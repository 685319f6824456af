// Package jsonout builds the JSON for one decoded key or value while enforcing limits on size, depth and time. The
// Avro, Protobuf and JSON decoders write through it.
//
// # Invariants
//
//   - The first error is kept, and anything written after it is discarded.
//   - The text that Finish returns without an error is at most Limits.Bytes long.
package jsonout
