// Package schema has the words that the parts of the schema registry share.
//
//	schema.go    a schema, and what names it
//	subject.go   subjects, versions and their settings
//	bundle.go    schemas on their way from one registry to another
//	call.go      a request of the HTTP API, as Kafka's protocol carries it
//	error.go     the error codes of that API
//	format.go    what the package of a format is given, and what it returns
package schema
