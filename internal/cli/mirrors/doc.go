// Package mirrors implements the `holdfast mirror` commands: their flags, plans and tables. Package cli adds them
// to the root command. Packages cutover and failbacksteps do the work.
//
// # Invariants
//
//  1. A command that changes something, other than `mirror throttle`, shows its plan first. With JSON or YAML
//     output it prints one document, the plan or the result.
//  2. Names and texts from the source cluster are sanitised before they reach a terminal.
//
// # File map
//
//	commands.go         the parent command, and what its subcommands share
//	check.go            mirror check
//	create.go           mirror create and standby
//	link.go             mirror throttle and remove
//	status.go           mirror status
//	verify.go           mirror verify
//	losses.go           mirror losses and accept
//	save.go             mirror save
//	move_group.go       mirror move-group
//	offsets.go          mirror offsets
//	promote.go          mirror promote
//	promote_partial.go  mirror promote: output about the topics, producers and groups that stay at the source
//	failback.go         mirror move-back
//	differences.go      output about what differs after a move, and how long a failback is possible
//	schemas.go          output about schemas
package mirrors
