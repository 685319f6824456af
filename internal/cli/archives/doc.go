// Package archives is holdfast archive: flags, plans and tables. Package restore asks the cluster, or the store.
//
// # Invariants
//
//  1. A command that changes something shows its plan first. As JSON or YAML it prints one document, the plan or the result.
//  2. Names and texts from a store are cleaned before they reach a terminal.
//  3. No command ends with status 0 after less than it was asked for.
//
// # File map
//
//	commands.go  what the commands share
//	choice.go    the flags that choose a point, and a store without a cluster
//	begin.go     init, claim and check
//	restore.go   restore and its plan; follow.go waits for it
//
// The other files have one command each.
package archives
