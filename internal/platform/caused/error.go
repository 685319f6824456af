// Package caused provides an error type that carries a one-word cause for status reports and metrics. Each calling
// package defines its own cause type, so the cause of a backup store's error cannot be confused with that of a
// mirror source's error. The package does no I/O.
package caused

import (
	"errors"
	"fmt"
)

// Error is an error with a machine-readable cause. The text must not contain secrets.
type Error[C ~string] struct {
	Cause C      `json:"cause"`
	Text  string `json:"text"`
}

// Error implements error.
func (e *Error[C]) Error() string { return e.Text }

// Errorf returns an Error with the given cause and a formatted text.
func Errorf[C ~string](cause C, format string, args ...any) *Error[C] {
	return &Error[C]{Cause: cause, Text: fmt.Sprintf(format, args...)}
}

// Of converts err to an Error with the full text of err. The cause is taken from an Error that err wraps, or is
// `otherwise` if err wraps none. Of returns nil if err is nil.
func Of[C ~string](err error, otherwise C) *Error[C] {
	if err == nil {
		return nil
	}
	if known, ok := errors.AsType[*Error[C]](err); ok {
		return &Error[C]{Cause: known.Cause, Text: err.Error()}
	}
	return &Error[C]{Cause: otherwise, Text: err.Error()}
}
