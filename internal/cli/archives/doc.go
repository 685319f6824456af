// Package archives implements the `holdfast archive` commands: their flags, plans and tables. Package cli adds them
// to the root command. Package restore sends the requests, either to the cluster or directly to the object store.
//
// # Invariants
//
//  1. The commands restore, finish and claim show their plan before they change anything. With JSON or YAML output
//     they print one document, the plan or the result.
//  2. Names and texts read from an object store are sanitised before they reach a terminal.
//  3. A command exits with status 0 only if it has done everything that was requested.
package archives
