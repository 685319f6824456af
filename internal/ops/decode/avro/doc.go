// Package avro converts Avro's binary encoding to JSON for package decode, and back for package encode.
//
// Package avsc parses the schemas. The data is read by this package's own code, because the limits must be enforced
// during reading: ten bytes can encode an array of a billion nulls.
//
// A union is written as its value, with the branch name only if the value does not tell the branch. Bytes are written
// as base64. Dates, times, decimals and UUIDs are written as strings.
package avro
