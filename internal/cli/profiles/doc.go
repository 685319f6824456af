// Package profiles is holdfast profile and holdfast doctor: the commands that save and test the way
// to a cluster.
//
// # File map
//
//	commands.go  the commands that this package adds
//	doctor.go    doctor connect
//	profile.go   profile create, use, list, show, delete
package profiles
