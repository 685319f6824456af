// Package doctor is holdfast doctor. It collects the facts that package risk judges, for the command and for the console.
//
// # Invariants
//
//  1. It changes nothing. It fetches records only to see whether a group has more left than markers.
//  2. A question that is not answered becomes an Unknown of the facts, never a default.
//  3. One request asks about all topics, or all groups, at once.
//
// # File map
//
//	doctor.go   the command
//	gather.go   members, partitions and settings
//	writers.go  clients with weak acks
//	readers.go  how near groups are to retention
//	text.go     the report for people
//	connect.go  doctor connect
package doctor
