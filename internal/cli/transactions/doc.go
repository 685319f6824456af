// Package transactions is holdfast txn: list, describe, abort, resolve. It also finds the transactions that
// hold readers back, for other commands and the console.
//
// A transaction has two sides. Its coordinator knows its id, its state and its partitions, and says so in
// Kafka's protocol. The leaders of its partitions know where it begins and whether it is in doubt, and say so
// in their reports. Survey puts the two together.
//
// # Invariants
//
//  1. A listing that lacks an answer says so, and ends with status 11.
//  2. Nothing is ended on a cluster that is not Holdfast's: there the same request writes a single marker
//     behind the coordinator's back.
//
// # File map
//
//	commands.go  the commands that this package adds
//	survey.go    asking coordinators and leaders
//	merge.go     their answers as one list
//	show.go      txn list, txn describe
//	end.go       txn abort, txn resolve
package transactions
