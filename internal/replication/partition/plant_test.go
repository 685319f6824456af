//go:build !faults

package partition

// Plants overrides the method of plant.None, so that planted faults are enabled in this package's tests.
func (Faults) Plants(asked bool) bool { return asked }
