// Package protofile parses Protobuf schemas, computes their canonical form, and checks whether a reader schema can
// read the data of a writer schema.
//
// A schema is either .proto text or a base64-encoded FileDescriptorProto. The schema registry calls Parse, and the
// record decoder calls Link.
//
// # Invariants
//
//  1. An import is either a built-in file or a file that the caller supplies. This package never opens a file.
//  2. A file is checked against the size limits before a library links or prints it.
//  3. Printed .proto text is returned only after it was parsed again and gave the same canonical form.
//  4. Link accepts every file that Parse accepts.
package protofile
