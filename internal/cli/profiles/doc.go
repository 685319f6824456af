// Package profiles is holdfast profile: the commands that save the way to a cluster.
//
// # File map
//
//	commands.go  the commands that this package adds
//	profile.go   profile create, use, list, show, delete
package profiles
