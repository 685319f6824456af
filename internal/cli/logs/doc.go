// Package logs is holdfast log: it checks and dumps the logs of a data directory, without a broker.
//
// # File map
//
//	commands.go  the commands that this package adds
//	log.go       log check; where the segments are
//	log_dump.go  log dump
//	log_transactions.go  markers and transaction indexes in log dump
package logs
