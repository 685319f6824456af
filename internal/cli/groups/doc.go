// Package groups is holdfast group: list, describe, seek, delete, offset-delete, config.
//
// # File map
//
//	commands.go         the commands that this package adds
//	group_list.go       group list
//	group.go            group describe, delete, offset-delete
//	group_holders.go    group describe: the transactions that a group waits for; what is unknown
//	group_moves.go      group describe: current and target assignments of the consumer protocol
//	group_queue.go      group describe and offset-delete of a share group
//	group_config.go     group config
//	group_seek.go       group seek
//	group_seek_file.go  the file of group seek --from-file
//	group_missed.go     gaps in group describe; group accept; what a seek finds due
package groups
