// Package schema has the words that the parts of the schema registry share.
//
//	format.go   what the package of a format is given, and what it returns
package schema
