// Package locks takes file locks for CLI commands, and finds out which process has locked a data directory or the
// unacked file of `holdfast produce`.
package locks
