// Package locks says which process holds a data directory or an unacked file.
package locks
