//go:build faults

package compactionsvc

// Plants overrides the method of plant.None, so that builds with the faults tag enable the requested faults.
func (Faults) Plants(asked bool) bool { return asked }
