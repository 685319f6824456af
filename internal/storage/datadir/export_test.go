package datadir

// WasClean reports whether the last process stopped in order.
func (d *Dir) WasClean() bool { return d.clean }
