package log

// Plants overrides the method of plant.None, so that planted faults are enabled in this package's tests.
func (v *survey) Plants(m mutant) bool { return v.mutant == m }

// Plants overrides the method of plant.None, so that planted faults are enabled in this package's tests.
func (t *Transactions) Plants(m mutant) bool { return t.mutant == m }
