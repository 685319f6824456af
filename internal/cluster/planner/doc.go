// Package planner decides which replicas move where, and which deleted topics are purged. It is pure: the metadata and
// what brokers report of their disks go in, and a Plan comes out.
//
// What it is not: it starts nothing and remembers nothing. The metadata has what operators want and which moves are the
// planner's, so a new controller plans on from there. Package mover runs it.
//
// # Invariants
//
//  1. A move keeps the number of replicas, and its target holds only live brokers.
//  2. A partition without a leader stays, and so does one that an operator is moving, unless its topic is deleted.
//  3. Only the replacement of a dead broker uses fewer racks.
//  4. No move fills a disk beyond its limit. All that is on its way there counts, and nothing that is about to leave.
//     A broker that is asked about its disk, and does not answer, gets nothing.
//  5. A cancel or a new target never drops a complete copy if fewer than min ISR would be left.
//  6. A balance ends: it moves no replica twice, and no deleted topic. It waits while a broker is away.
//  7. Each broker sends or receives at most movesPerBroker large copies at once, or more small ones,
//     not counting those that wait or stand still.
//     As many more may begin for partitions below min ISR.
//  8. Equal inputs give equal plans.
//  9. A move under way, an operator's too, makes progress or is listed as stuck.
//  10. Replicas go to partners of the others (package ring) where racks and room allow it.
//
// # File map
//
//	plan.go     what goes in and comes out
//	layout.go   the cluster as a plan sees it
//	vacate.go   brokers that are emptied or replaced
//	relieve.go  full disks
//	racks.go    partitions in too few racks
//	balance.go  a balance
//	diffuse.go  a balance among partners
//	leaders.go  preferred leaders
//	next.go     which moves begin now
//	resume.go   a plan serves further steps
//	stalls.go   why a move stands still
//	drops.go    whether an operator's reassignment may remove the last good copy
//	purge.go    deleted topics
//	status.go   the plan for people
package planner
