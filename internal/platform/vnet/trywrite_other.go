//go:build !unix

package vnet

import "net"

// tryWriteTCP writes nothing, because Go has no write that does not wait on this system.
func tryWriteTCP(*net.TCPConn, []byte) int { return 0 }
