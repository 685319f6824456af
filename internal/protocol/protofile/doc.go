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
//
// # File map
//
//	schema.go               Parse and Serialize
//	parse.go                parses one file, and resolves its names and options
//	link.go                 loads and links a file's imports
//	builtin.go              the built-in files
//	dashes.go               packages with a dash
//	limits.go               the size limits
//	descriptors.go          helpers for descriptors
//	form.go                 the canonical form
//	form_options.go         the canonical form of options
//	groups.go               the positions of proto2 groups
//	reprint.go              the form in which Confluent's Go client sends a schema
//	print.go                prints a descriptor as .proto text
//	compatibility.go        the compatibility check of messages
//	compatibility_field.go  the compatibility check of one field
package protofile
