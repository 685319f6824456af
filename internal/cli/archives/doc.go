// Package archives is holdfast archive: flags, plans and tables. Package restore asks the cluster, or the store.
//
// # Invariants
//
//  1. A command that changes something shows its plan first. As JSON or YAML it prints one document, the plan or the result.
//  2. Names and texts from a store are cleaned before they reach a terminal.
//  3. No command ends with status 0 after less than it was asked for.
package archives
