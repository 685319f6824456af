// Package health computes the result of `holdfast cluster health`, which the console's overview also shows. It also
// reads the loss ledger and the brokers' topic defaults, and predicts the effect of changing those defaults. It
// changes nothing in the cluster.
package health
