// Package schema defines the types and constants that all parts of the schema registry share.
//
//	schema.go    a schema, with its id and its sum (content hash)
//	subject.go   subjects, versions and their settings
//	frame.go     where a record carries its schema id
//	validation.go  which subjects fit a topic that validates schema ids
//	bundle.go    export and import of schemas between registries
//	call.go      an HTTP API request, as carried over the Kafka protocol
//	error.go     the error codes of the HTTP API
//	format.go    the interface to the Avro, Protobuf and JSON Schema packages
package schema
