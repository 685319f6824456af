package failure

import "fmt"

// These are the values of Failure.Code. Commands use them as exit codes, and define further codes of their own.
const (
	Failed = 1 // Failed means that the operation or query failed.
	Usage  = 2 // Usage means that the user's input is invalid.
)

// Failure is an error with an exit code and advice on how to fix the problem.
type Failure struct {
	Code int
	Err  error
	Fix  string // Fix tells the user what to do. It may be empty.
	// Silent is true if the command has already reported the error, so nothing more is printed.
	Silent bool
}

func (f *Failure) Error() string { return f.Err.Error() }
func (f *Failure) Unwrap() error { return f.Err }

func Usagef(format string, args ...any) error {
	return &Failure{Code: Usage, Err: fmt.Errorf(format, args...)}
}

// WithFix wraps err in a Failure with the formatted advice. It returns nil if err is nil.
func WithFix(err error, format string, args ...any) error {
	if err == nil {
		return nil
	}
	return &Failure{Code: Failed, Err: err, Fix: fmt.Sprintf(format, args...)}
}
