//go:build faults

package sharepartitionsvc

// Plants reports whether a fault is injected. It overrides the method of plant.None, so that builds with the tag
// "faults" inject every fault that is requested.
func (Faults) Plants(asked bool) bool { return asked }
