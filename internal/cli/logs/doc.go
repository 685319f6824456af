// Package logs implements `holdfast log`, which checks and dumps the logs of a data directory without a running
// broker. Package cli adds it to the root command.
package logs
