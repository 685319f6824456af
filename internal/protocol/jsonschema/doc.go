// Package jsonschema parses JSON Schemas for the registry, and proves that one accepts all that another allows.
// What it cannot prove is incompatible.
//
//	parse.go     Parse, and what it returns
//	value.go     bounded JSON, and the form of which ids are made
//	validity.go  the drafts and their meta-schemas
//	node.go      a subschema as the checker sees it
//	keywords.go  from keywords to nodes
//	refs.go      $id and $ref
//	interval.go  bounds of numbers and sizes
//	pattern.go   regular expressions
//	variant.go   splits what a writer allows into simple cases
//	checker.go   the proof: recursion, unions, and keywords that must stay as they are
//	members.go   the proof for objects and arrays
//	disjoint.go  the proof that no value fits, for oneOf and not
//	finding.go   why a proof failed
package jsonschema
