package journal

// Plants hides that of plant.None: the tests of this package have its planted faults.
func (o *Options) Plants(m mutant) bool { return o.mutant == m }
