//go:build !linux

package machine

// onlyOurs reads no access control lists here: the mode of a file decides.
func onlyOurs(string) bool { return false }
