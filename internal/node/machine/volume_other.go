//go:build !linux

package machine

// withoutVolume always returns "" on this platform, because containers run only on Linux.
func withoutVolume(string) string { return "" }

// OnVolume always returns false on this platform, because containers run only on Linux.
func OnVolume(string) bool { return false }
