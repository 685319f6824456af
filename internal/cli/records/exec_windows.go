package records

import (
	"errors"
	"syscall"
)

// These functions are never called, because executor.check rejects --exec on Windows.

func ownProcessGroup() *syscall.SysProcAttr { return nil }

func signalGroup(int, syscall.Signal) error { return errors.ErrUnsupported }
