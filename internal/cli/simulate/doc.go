// Package simulate is holdfast sim: it runs the seeded worlds of package sim.
//
// # File map
//
//	commands.go  the commands that this package adds
//	sim.go       sim
package simulate
