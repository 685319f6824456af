// Package clients tests what applications use, with whole brokers in one process: transactions, producers, fetches,
// consumer groups, share groups and the schema registry.
package clients
