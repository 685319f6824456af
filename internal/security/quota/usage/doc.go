// Package usage keeps how much clients have used of their quotas. Connections that share a quota
// share an account.
//
// # Invariants
//
//  1. It is bounded: an account that nothing is owed to makes room for others.
//
//  2. Without word from other brokers, clients get their quotas all the same.
//
//  3. Whoever has no quota has no account, and costs nothing.
//
// Files:
//
//	book.go      the accounts
//	account.go   one of them
//	report.go    what brokers tell each other, so that quotas hold for the whole cluster
package usage
