// Package diskstall decides from periodic samples whether a disk is hung, and counts its recent stalls.
//
// The package does no I/O and does not compare brokers. Package diskstallsvc probes the disk and supplies the
// samples.
//
// # Invariants
//
//  1. The age of a write is counted in ticks, so a paused process or a suspended machine does not look like a hung
//     disk.
//  2. A disk that completes other writes counts as slow rather than hung, until one write is a minute old.
//  3. A hung disk stays hung until the stuck write has completed and a later probe has finished in time.
package diskstall
