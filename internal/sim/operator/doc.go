// Package operator is an operator for the rigs: it draws settings that are valid, and says
// which records these settings allow to be gone. The seeded world and tests/faults/operator use it.
//
// What it is not: the broker's own resolution. It reads names, types and rules from the tables
// of package config, and works out the rest from what the manual promises, so that a fault in
// the broker is not repeated here.
//
// # Invariants
//
//  1. Allows errs on one side only: it may allow a record to be gone that a broker keeps.
//  2. The same random source draws the same settings.
//
// book.go has the records of a partition, and which of them may be gone.
package operator
