// Package usage tracks how much of their quotas clients have consumed on this broker. Connections that share a
// quota share an Account. Brokers exchange usage reports, so that quotas apply to the cluster as a whole.
//
// # Invariants
//
//  1. The number of accounts is bounded. Accounts with a full bucket are evicted to make room for new accounts.
//  2. Clients still get their quotas if no reports arrive from other brokers.
//  3. A client without a quota has no account and uses no memory here.
//
// Files:
//
//	tracker.go  Tracker, the set of accounts
//	account.go  Account, the usage of one quota
//	report.go   the usage reports that brokers exchange
package usage
