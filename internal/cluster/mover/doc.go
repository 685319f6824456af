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
//  4. A plan serves many steps, for a minute at most. Each step has the free space of its own moment.
//
// Course, which turns what is seen into commands, does no I/O. status.go is for people, outlook.go for health and metrics.
// drops.go checks the reassignments of operators.
package mover
