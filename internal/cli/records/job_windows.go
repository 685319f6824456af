package records

import (
	"errors"
	"syscall"
)

// These are never called: executor.check refuses --exec on Windows.

func ownProcessGroup() *syscall.SysProcAttr { return nil }

func signalGroup(int, syscall.Signal) error { return errors.ErrUnsupported }
