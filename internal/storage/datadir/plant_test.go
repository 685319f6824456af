package datadir

// Plants overrides the method of plant.None, so that planted faults are enabled in this package's tests.
func (o *Options) Plants(m mutant) bool { return o.mutant == m }
