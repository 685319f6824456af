// Package txnpages provides the web console's pages for transactions. They show the same information as `holdfast
// txn list` and `holdfast txn describe`. The pages change nothing, but show the command that ends a transaction.
// Package pages adds them to the console.
package txnpages
