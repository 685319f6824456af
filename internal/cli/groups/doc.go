// Package groups is holdfast group: list, describe, seek, delete, offset-delete, config.
//
// # File map
//
//	commands.go         the commands that this package adds
//	group_list.go       group list
//	group.go            group describe, delete, offset-delete
//	group_lag.go        how old what a group did not consume is
//	group_holders.go    the transactions that hold a group back
//	group_pending.go    the transactions whose offsets are not stable yet
//	group_moves.go      current and target assignments of the consumer protocol
//	group_config.go     group config
//	group_seek.go       group seek
//	group_seek_file.go  the file of group seek --from-file
package groups
