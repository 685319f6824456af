// Package testbed runs three brokers, a writer and a reader in one process, and does them harm.
//
// The brokers are those of holdfast server, with their default settings but for Options.Brokers. Their machines are simulated:
// disks and network are in memory, and time passes only in Tick. So nothing here opens a file or a socket, and a machine
// that is busy slows everybody down alike.
//
// # Invariants
//
//  1. One goroutine calls the methods of a Testbed. Only Close waits.
//  2. The writer sends a record only when the one before is acknowledged, and never gives one up.
//  3. Records are counted by what clients see. One is lost when it was acknowledged, and the reader, which
//     began at the start of the log, finds a later one in its place.
//  4. A process that has ended reaches neither the disk nor the network of its successor.
package testbed
