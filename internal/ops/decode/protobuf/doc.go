// Package protobuf turns the messages of .proto files into JSON. Package protofile parses the files.
//
// The JSON is Protobuf's own mapping, with the field names of the .proto file, and with the zero of a field that has
// no presence. One thing differs: confluent.type.Decimal is a string of digits.
//
// # Invariants
//
//  1. An import is a built-in file or one that the caller's Source returns. This package opens nothing.
//  2. A message is held to the limits before any memory is spent on it.
package protobuf
