// Package schemaformats gives the schema registry one interface to Avro, Protobuf and JSON Schema. It parses a
// schema together with the schemas it references, computes the schema's sum (the hash from which its id is
// derived), and checks compatibility with older versions.
//
// # Invariants
//
//  1. The sum that belongs to a schema id never changes from one release to the next.
//  2. A compatibility check that could not be finished returns an error. It never counts as compatible or
//     incompatible.
package schemaformats
