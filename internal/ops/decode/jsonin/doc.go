// Package jsonin reads the JSON that a user wants to encode with a schema. Every value knows its field and its line,
// so that an error can point to it. It is the counterpart of package jsonout, and has the same limits.
package jsonin
