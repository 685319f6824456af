//go:build faults

package host

// Plants overrides plant.None.Plants, so that builds with the faults tag inject the requested faults.
func (Faults) Plants(asked bool) bool { return asked }
