//go:build !linux

package machine

// onlyOurs always returns false on systems other than Linux, where only the file mode is checked and POSIX ACLs are
// not read.
func onlyOurs(string) bool { return false }
