// Package mirrors is holdfast mirror: flags, plans and tables. Package cutover does the work.
//
// # Invariants
//
//  1. A command that changes something shows its plan first. As JSON or YAML it prints one document, the plan or the result.
//  2. Names and texts of the source are cleaned before they reach a terminal.
//
// # File map
//
//	commands.go   the family, and what its commands share
//	check.go      mirror check
//	create.go     mirror create and standby
//	link.go       mirror throttle and remove
//	status.go     mirror status
//	verify.go     mirror verify
//	losses.go     mirror losses and accept
//	save.go       mirror save
//	move_group.go mirror move-group
//	offsets.go    mirror offsets
//	promote.go    mirror promote
//	border.go     its lines about what stays at the source
//	move_back.go  mirror move-back
//	schemas.go    the lines about schemas
package mirrors
