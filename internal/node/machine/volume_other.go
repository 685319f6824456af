//go:build !linux

package machine

// withoutVolume has nothing to say: containers are Linux's.
func withoutVolume(string) string { return "" }

// OnVolume is for containers, which run on Linux.
func OnVolume(string) bool { return false }
