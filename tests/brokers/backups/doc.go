// Package backups tests backups, restores and tiered storage with whole brokers in one process.
package backups
