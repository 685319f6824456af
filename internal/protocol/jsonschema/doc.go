// Package jsonschema parses JSON Schemas for the schema registry, and checks their compatibility. A reader schema
// is compatible only if the checker can prove that it accepts every value that the writer schema allows.
//
// # File map
//
//	parse.go      Parse and its result
//	value.go      a JSON decoder with size limits, and the canonical form from which ids are derived
//	validity.go   the JSON Schema drafts, and validation against their meta-schemas
//	node.go       the checker's representation of a subschema
//	keywords.go   builds nodes from keywords
//	refs.go       resolves $id and $ref
//	interval.go   bounds on numbers and sizes
//	pattern.go    regular expressions
//	variant.go    splits the values that a writer allows into simple cases
//	checker.go    the compatibility proof: recursion, unions, and keywords that must not change
//	members.go    the compatibility proof for objects and arrays
//	disjoint.go   the proof that two schemas have no value in common, for "oneOf" and "not"
//	finding.go    the reasons why a proof failed, and their messages
//	validator.go  validates records, for clients that write them
//	types.go      the types of a property, for converting the cells of a CSV file
package jsonschema
