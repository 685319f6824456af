package datadir

// WasClean reports whether the previous process shut down cleanly.
func (d *Dir) WasClean() bool { return d.clean }
