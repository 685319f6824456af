package failure

import "fmt"

// The codes of a Failure. A command ends with them, and has some more.
const (
	Failed = 1 // it could not be done or asked
	Usage  = 2 // what was asked for is wrong
)

// Failure is an error with a code and what to do about it.
type Failure struct {
	Code int
	Err  error
	Fix  string // what the user can do; may be empty
	// Silent: the command has already said everything.
	Silent bool
}

func (f *Failure) Error() string { return f.Err.Error() }
func (f *Failure) Unwrap() error { return f.Err }

func Usagef(format string, args ...any) error {
	return &Failure{Code: Usage, Err: fmt.Errorf(format, args...)}
}

// WithFix adds what to do about an error.
func WithFix(err error, format string, args ...any) error {
	if err == nil {
		return nil
	}
	return &Failure{Code: Failed, Err: err, Fix: fmt.Sprintf(format, args...)}
}
