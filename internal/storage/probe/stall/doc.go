// Package stall decides whether a disk hangs.
//
// What it is not: it touches no disk (package probe does), and does not compare brokers.
//
// # Invariants
//
//  1. Ages count in ticks: a process that was paused, or a machine that slept, has not waited for its disk.
//  2. A disk that ends other writes is slow, and does not hang, until one write is a minute old.
//  3. A disk that hangs does so until the write has ended, and a later probe was in time.
package stall
