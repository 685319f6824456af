//go:build !windows

package vnet

import "syscall"

const (
	systemRefused = syscall.ECONNREFUSED
	systemReset   = syscall.ECONNRESET
)

var systemNoRoute = []error{syscall.ENETUNREACH, syscall.EHOSTUNREACH, syscall.EADDRNOTAVAIL, syscall.EAFNOSUPPORT}
