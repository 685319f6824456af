// Package copier tries to break exactly-once. Copiers read a topic, write each record to two
// others and commit their position, all in one transaction. Meanwhile brokers are killed, paused, cut
// off and lose power, requests arrive after their retries, and copiers abort, or are replaced in the
// middle of a transaction and try to commit it afterwards. Half of them use transaction version 1.
//
// What readers with read_committed saw, during the accidents and after them, must have every input
// record once in each topic, from one transaction that was not aborted.
//
//	transactor.go  a transactional client that commits offsets without being a member
//	late.go        connections whose requests arrive after their retries
//	copier.go      one copier, over all its restarts
//	ledger.go      what became of each transaction, and the judge
package copier
