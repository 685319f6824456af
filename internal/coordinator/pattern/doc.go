// Package pattern compiles the regular expressions that clients send: subscriptions of consumers, and the filter of
// ListTransactions. The syntax is RE2, and a pattern matches whole names only. What it costs to parse and to match is bounded.
//
// It is pure, and has one file: pattern.go.
package pattern
