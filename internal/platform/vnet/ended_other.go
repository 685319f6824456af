//go:build !linux

package vnet

import "net"

// hasHungUp does not know.
func hasHungUp(*net.TCPConn) bool { return false }
