// Package probe measures a broker's disk: once a second it overwrites 4 KiB of a file that nobody reads, and waits until
// they are on stable storage. Flush rounds would not do: they differ in size, wait for a full journal, and do not happen on
// an idle broker.
//
// What it is not: it does nothing about a disk that is slow or hangs (package lifecycle does).
//
// # Invariants
//
//  1. Only the goroutine that writes the file waits for the disk. A Reading comes from memory.
//  2. A probe that fails stops nothing: the Reading says so, and goes by the flush rounds.
package probe
