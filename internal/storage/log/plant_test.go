package log

// Plants hides that of plant.None: the tests of this package have its planted faults.
func (v *survey) Plants(m mutant) bool { return v.mutant == m }
