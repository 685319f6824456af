// Package txncoord coordinates transactions.
package txncoord
