// Package health is the verdict of cluster health, with the loss ledger and the defaults that brokers go by.
package health
