//go:build !linux

package server

const tellsInput = false

// hasInput does not know.
func hasInput(int) bool { return true }
