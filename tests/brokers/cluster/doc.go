// Package cluster tests what operators rely on, with whole brokers in one process: reassignments, retention,
// compaction, security, upgrades, reports, and the handling of faulty disks, clocks and networks.
package cluster
