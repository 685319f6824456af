// Package turn provides a lock that may be held during disk I/O.
//
// Waiters block on a channel, which tests with Go's fake clock (testing/synctest) require. Every partition has two
// such locks, so the channel is allocated only when the lock is first contended.
package turn
