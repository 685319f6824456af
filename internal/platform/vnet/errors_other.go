//go:build !windows

package vnet

import "syscall"

const (
	systemRefused = syscall.ECONNREFUSED
	systemReset   = syscall.ECONNRESET
)
