//go:build !linux

package serve

// withoutVolume has nothing to say: containers are Linux's.
func withoutVolume(string) string { return "" }
