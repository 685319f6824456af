//go:build faults

package mirrorsvc

// Plants reports whether a requested fault is injected. It shadows the method of plant.None, so that builds with
// the faults tag inject every requested fault.
func (Faults) Plants(asked bool) bool { return asked }
