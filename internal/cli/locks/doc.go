// Package locks says which process holds a data directory or an unacked file.
//
// # File map
//
//	lock.go      who has a data directory
//	system_*.go  what Windows lacks: locks, brokers
package locks
