// Package avsctest generates random pairs of Avro schemas that differ by a few changes, together with encoded
// records for each schema. It is for tests, and shares no code with the parser under test.
package avsctest
