//go:build !linux

package machine

// relaxTimers does nothing on this platform, because only Linux lets a process set its timer slack.
func relaxTimers() error { return nil }
