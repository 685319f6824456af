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

// The exit statuses of every command.
const (
	ExitOK      = 0              // done, or the answer is good
	ExitFailed  = failure.Failed // it could not be done or asked
	ExitUsage   = failure.Usage  // the command line is wrong
	ExitBad     = 10             // asked, and the answer is bad: unsafe, corrupt, lost
	ExitUnknown = 11             // asked, and the answer is unknown or partial
)

// Exit is an error that only sets the status: the command has said the rest.
func Exit(code int) error {
	return &failure.Failure{Code: code, Err: errors.New("see above"), Silent: true}
}

// Report prints an error with its cause and fix and returns the exit status.
func Report(s Streams, err error) int {
	if err == nil || QuietEnd(err) {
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

// QuietEnd reports whether the reader of our output has gone: nothing is wrong
// with us, and nobody is left to be told.
func QuietEnd(err error) bool {
	return errors.Is(err, syscall.EPIPE) || errors.Is(err, io.ErrClosedPipe)
}
