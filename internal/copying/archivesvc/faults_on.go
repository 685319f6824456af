//go:build faults

package archivesvc

// Plants reports whether a fault is active. It overrides the method of plant.None, so that this build enables the
// requested faults.
func (Faults) Plants(asked bool) bool { return asked }
