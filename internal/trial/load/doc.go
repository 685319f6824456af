// Package load is the clients of holdfast bench, and what they count.
//
// # Locks
//
// Tally.mu is a leaf.
package load
