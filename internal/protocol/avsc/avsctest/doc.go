// Package avsctest draws pairs of Avro schemas that differ by a few changes, and records for them.
// It shares no code with the parser that they try.
package avsctest
