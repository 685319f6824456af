//go:build !linux

package machine

// relaxTimers does nothing: only Linux lets a process choose the slack of its timers.
func relaxTimers() error { return nil }
