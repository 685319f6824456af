//go:build faults

package lifecycle

// Plants returns `asked`. It overrides the method of plant.None, so that a build with the `faults` tag injects the
// requested faults.
func (Faults) Plants(asked bool) bool { return asked }
