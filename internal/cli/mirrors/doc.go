// Package mirrors is holdfast mirror: flags, plans and tables. Package cutover does the work.
//
// # Invariants
//
//  1. A command that changes something shows its plan first. As JSON or YAML it prints one document, the plan or the result.
//  2. Names and texts of the source are cleaned before they reach a terminal.
package mirrors
