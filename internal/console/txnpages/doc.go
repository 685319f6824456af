// Package txnpages is the console's pages of transactions. They show what holdfast txn list and describe show, and
// name the command that ends one.
package txnpages
