// Package logs is holdfast log: it checks and dumps the logs of a data directory, without a broker.
package logs
