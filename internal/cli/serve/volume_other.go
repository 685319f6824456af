//go:build !linux

package serve

// withoutVolume has nothing to say: containers are Linux's.
func withoutVolume(string) string { return "" }

// onVolume is for containers, which run on Linux.
func onVolume(string) bool { return false }
