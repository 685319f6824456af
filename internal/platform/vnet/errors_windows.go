package vnet

import "golang.org/x/sys/windows"

// Windows sockets have their own error numbers, which differ from the Unix-style constants in package syscall.
const (
	systemRefused = windows.WSAECONNREFUSED
	systemReset   = windows.WSAECONNRESET
)

var systemNoRoute = []error{windows.WSAENETUNREACH, windows.WSAEHOSTUNREACH, windows.WSAEADDRNOTAVAIL, windows.WSAEAFNOSUPPORT}
