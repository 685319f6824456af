// Package reassignmentsvc runs the reassignment planner (package reassignment) on the active controller. It collects disk
// reports from the brokers, starts the next partition reassignments, ends a cluster balance, unregisters
// decommissioned brokers, and purges deleted topics. Package node runs it.
//
// The package does not choose reassignments itself. It changes the cluster only through commands, which the
// controller validates against metadata that may be newer.
//
// # Invariants
//
//  1. All in-memory state may be lost at any time. A new controller measures a broker's downtime from its own
//     election.
//  2. No deleted topic is purged while deletion is paused, and none is purged by age while the cluster time is
//     unknown.
//  3. While there is nothing to do, the service sends no requests and examines no partition that is in its normal
//     state. Continuous balancing, if it is on, asks the brokers once for each of its checks.
//  4. A plan is reused for many steps, for at most one minute. Each step checks the current free disk space.
//  5. The bytes that continuous balancing spends are stored in the same metadata entry that starts its moves.
//
// Scheduler turns a view of the cluster into commands, and does no I/O. status.go serves operators' status
// requests, and summary.go serves health checks and metrics. replica_removal.go validates operators' reassignments.
// load.go collects the traffic of partitions, and continuous.go runs the checks of continuous balancing.
package reassignmentsvc
