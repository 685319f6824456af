// Package groups is holdfast group: list, describe, seek, delete, offset-delete.
//
// # File map
//
//	commands.go         the commands that this package adds
//	group_list.go       group list
//	group.go            group describe, delete, offset-delete
//	group_lag.go        how old what a group did not consume is
//	group_seek.go       group seek
//	group_seek_file.go  the file of group seek --from-file
package groups
