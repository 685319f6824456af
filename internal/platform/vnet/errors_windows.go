package vnet

import "golang.org/x/sys/windows"

// Windows has numbers of its own for what package syscall names as Unix does.
const (
	systemRefused = windows.WSAECONNREFUSED
	systemReset   = windows.WSAECONNRESET
)
