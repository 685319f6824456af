// Package caused has the error that tells its cause in one word, for reports and metrics. Each user has its own type of
// causes, so the cause of a store is never taken for that of a mirror's source. It is pure.
package caused

import (
	"errors"
	"fmt"
)

// Error is a failure with its cause. Its text has no secret in it.
type Error[C ~string] struct {
	Cause C      `json:"cause"`
	Text  string `json:"text"`
}

// Error implements error.
func (e *Error[C]) Error() string { return e.Text }

// Errorf makes one.
func Errorf[C ~string](cause C, format string, args ...any) *Error[C] {
	return &Error[C]{Cause: cause, Text: fmt.Sprintf(format, args...)}
}

// Of has the whole text of err, and the cause of the Error that err wraps, or else the other one. It is nil for nil.
func Of[C ~string](err error, otherwise C) *Error[C] {
	if err == nil {
		return nil
	}
	if known, ok := errors.AsType[*Error[C]](err); ok {
		return &Error[C]{Cause: known.Cause, Text: err.Error()}
	}
	return &Error[C]{Cause: otherwise, Text: err.Error()}
}
