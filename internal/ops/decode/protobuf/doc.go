// Package protobuf converts Protobuf messages to JSON for package decode, and back for package encode. Package
// protofile parses the .proto files.
//
// The output follows Protobuf's standard JSON mapping. It uses the field names from the .proto file, and includes
// zero values for fields without presence. The one deviation is that confluent.type.Decimal is written as a string
// of digits.
//
// # Invariants
//
//   - An import is either a built-in file or a file that the caller's Source returns. This package opens no files.
//   - A message is checked against the limits before any memory is allocated for it.
package protobuf
