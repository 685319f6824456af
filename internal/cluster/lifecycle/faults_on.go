//go:build faults

package lifecycle

// Plants hides that of plant.None: this build has the faults that are asked for.
func (Faults) Plants(asked bool) bool { return asked }
