// Package benchload runs the producers and the consumer of `holdfast bench`, and measures their throughput and
// latency. The bench command starts a run with StartLoad and reads the results from its Tally.
//
// # Locks
//
// No other lock is taken while Tally.mu is held.
package benchload
