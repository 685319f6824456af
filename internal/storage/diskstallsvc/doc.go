// Package diskstallsvc measures the write latency of a broker's disk. Once a second it overwrites 4 KiB of a
// dedicated file, and waits until the write is on stable storage. The journal's flush rounds are unsuitable for
// this, because they vary in size, may wait for journal space, and do not occur on an idle broker.
//
// The package takes no action on a slow or hung disk. Package lifecycle does that.
//
// # Invariants
//
//  1. Only the goroutine that writes the probe file waits for the disk. A Reading is served from memory.
//  2. A failed probe stops nothing. The Reading then carries the error, and is based on the flush rounds instead.
package diskstallsvc
