//go:build faults

package dropsvc

// Plants returns its argument. In a build with the tag "faults", the faults that a test has selected take effect.
func (Faults) Plants(planted bool) bool { return planted }
