//go:build !faults

package compactionsvc

// Plants hides that of plant.None: the tests of this package have its planted faults.
func (Faults) Plants(asked bool) bool { return asked }
