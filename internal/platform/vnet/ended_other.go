//go:build !linux

package vnet

import "net"

// hasHungUp always returns false, because detecting a closed peer without reading is implemented only on Linux.
func hasHungUp(*net.TCPConn) bool { return false }
