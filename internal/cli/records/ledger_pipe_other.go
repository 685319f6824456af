//go:build !linux

package records

import (
	"errors"
	"io"
	"os"
)

// pipeOf returns nil: here, input of a pipe is in memory alone for the moment
// between leaving the pipe and being written to the unacked file.
func pipeOf(io.Reader) *os.File { return nil }

var errNoSplice = errors.New("splice is not supported here")

func (*ledger) move(*os.File, []byte) (int, error) { return 0, errNoSplice }
