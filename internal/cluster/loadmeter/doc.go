// Package loadmeter measures the traffic of partitions in bytes per second. It does no I/O.
//
// Each broker has a Meter, which keeps an exponentially weighted moving average of the bytes that the broker has
// handled as a partition's leader. After a leader change, the old leader's average decays while the new leader's
// average rises. The sum over all brokers is therefore the partition's average, no matter who led it.
//
// What consumers read from a follower counts for the broker that serves it. The planner does not get those reads,
// because they would not move with the leadership.
//
// # Invariants
//
//  1. A partition without traffic causes no work, and its entry is removed.
//  2. The traffic of a broker that has not reported is unknown, and never zero.
//  3. The planner gets figures only if they cover a whole smoothing period.
//
// meter.go has one broker's side. figures.go adds up the reports of all brokers, and status.go presents the sums
// to operators.
package loadmeter
