// Package copier tests exactly-once semantics under faults. Each copier reads a topic, writes each record to two
// other topics, and commits its offset, all in one transaction. Meanwhile brokers are killed, paused, cut off from
// the network and lose power, and requests arrive after their retries. Copiers also abort, or are replaced in the
// middle of a transaction and then try to commit it. Half of the copiers use transaction version 1.
//
// Consumers with read_committed, both during and after the faults, must see every input record exactly once in each
// output topic, and never from an aborted transaction.
//
//	transactor.go  a transactional producer that commits offsets without joining the group
//	late.go        connections whose requests arrive after their retries
//	copier.go      one copier, across all of its restarts
//	ledger.go      the outcome of each transaction, and the final check
package copier
