package command

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"

	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
)

// These are the exit statuses that all commands use.
const (
	ExitOK      = 0              // the command succeeded, or the check passed
	ExitFailed  = failure.Failed // the command or the check could not be carried out
	ExitUsage   = failure.Usage  // the command line is invalid
	ExitBad     = 10             // the check ran and found a problem: unsafe, corrupt or lost
	ExitUnknown = 11             // the check ran, but its result is unknown or partial
)

// Exit returns an error that sets the exit status and prints nothing. It is for commands that have already printed
// the details.
func Exit(code int) error {
	return &failure.Failure{Code: code, Err: errors.New("see above"), Silent: true}
}

// Report prints an error with its suggested fix to stderr, and returns the exit status for it.
func Report(s Streams, err error) int {
	if err == nil || IsBrokenPipe(err) {
		return ExitOK
	}
	var f *failure.Failure
	if !errors.As(err, &f) {
		f = &failure.Failure{Code: ExitFailed, Err: err}
	}
	if f.Silent {
		return f.Code
	}
	prefix := "error: "
	if s.colour() {
		prefix = "\x1b[31merror:\x1b[0m "
	}
	fmt.Fprintln(s.Err, prefix+strings.ReplaceAll(shell.Lines(err.Error()), "\n", "\n  "))
	if f.Fix != "" {
		fmt.Fprintln(s.Err, "  "+strings.ReplaceAll(shell.Lines(f.Fix), "\n", "\n  "))
	}
	return f.Code
}

// IsBrokenPipe reports whether err means that the reader of the output has closed the pipe. Commands treat that as
// a normal end and print no error.
func IsBrokenPipe(err error) bool {
	return errors.Is(err, syscall.EPIPE) || errors.Is(err, io.ErrClosedPipe)
}
