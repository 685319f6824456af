// Package failure defines an error type that carries an exit code and advice for the user. CLI commands print these
// errors, and console pages display them.
package failure
