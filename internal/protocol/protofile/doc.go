// Package protofile parses Protobuf schemas, says when two are the same, and whether one reads what another writes.
//
// A file comes as .proto text, or as a FileDescriptorProto in base64. Parse is for the registry, and Link for decoding records.
//
// # Invariants
//
//  1. An import is a built-in file or one that the caller gives. This package opens nothing.
//  2. A file is held to the bounds before a library links or prints it.
//  3. A printed text is handed out only after it was parsed again to the same form.
//  4. Link takes every file that Parse takes.
package protofile
