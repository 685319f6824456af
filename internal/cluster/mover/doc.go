// Package mover runs the planner on the active controller: it asks the brokers about their disks, begins the moves that are
// next, ends a balance, removes decommissioned brokers, and purges deleted topics.
//
// What it is not: it chooses no move (planner does), and changes nothing but by commands, which the controller checks
// against metadata that may be newer.
//
// # Invariants
//
//  1. What it remembers may be lost at any time. A new controller counts the time that a broker is down from its own election.
//  2. No deleted topic is purged while deletion is paused, and none by age without the time of the cluster.
//  3. While nothing is to be done, it asks nobody and looks at no settled partition.
//
// # File map
//
//	course.go   Course: from what is seen to commands, without I/O
//	mover.go    Mover: one look after the other
//	status.go   plans and previews for people
//	outlook.go  what health and metrics say
//	run.go      asking all brokers at once
package mover
