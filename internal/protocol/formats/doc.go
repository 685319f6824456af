// Package formats is Avro, Protobuf and JSON Schema behind one door: it parses a schema with all that it refers to, gives it
// its sum, and compares it with older versions.
//
// # Invariants
//
//  1. The sum of an id never changes from one release to the next.
//  2. A comparison that was not finished is an error, and no verdict.
package formats
