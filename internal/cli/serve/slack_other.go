//go:build !linux

package serve

// relaxTimers does nothing: only Linux lets a process choose the slack of its timers.
func relaxTimers() error { return nil }
