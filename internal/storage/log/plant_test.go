package log

// Plants hides that of plant.None: the tests of this package have its planted faults.
func (v *survey) Plants(m mutant) bool { return v.mutant == m }

// Plants hides that of plant.None.
func (t *Transactions) Plants(m mutant) bool { return t.mutant == m }
