//go:build unix && !linux

package serve

import "syscall"

// childOfDev makes a broker its own process group, so that Ctrl-C reaches it
// through dev only.
func childOfDev() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

// resident is the memory of a process, in bytes; 0: it is not known here.
func resident(int) int64 { return 0 }
