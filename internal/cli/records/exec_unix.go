//go:build unix

package records

import "syscall"

func ownProcessGroup() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

func signalGroup(leader int, s syscall.Signal) error { return syscall.Kill(-leader, s) }
