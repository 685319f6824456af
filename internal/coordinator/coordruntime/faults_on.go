//go:build faults

package coordruntime

// Plants overrides plant.None.Plants, so that builds with the faults tag inject the requested faults.
func (Faults) Plants(asked bool) bool { return asked }
