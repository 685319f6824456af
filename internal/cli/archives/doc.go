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
//	point.go     point, and what that waits for
//	status.go    status
//	list.go      list: points, or the topics of one
//	verify.go    verify
//	cat.go       cat
//	restore.go   restore and its plan
//	follow.go    restore: its progress and its end
//	finish.go    finish
package archives
