// Package clientregex compiles the regular expressions that clients send: the regex subscriptions of consumers
// (package groupconsumer) and the filter of ListTransactions (package txn). The syntax is RE2, and a pattern
// matches whole names only. The package bounds the cost of parsing and of matching.
//
// The package is pure, and has one file, pattern.go.
package clientregex
