package planner

import "holdfast/internal/cluster/meta"

// spread gives partitions more racks: those that a replacement has narrowed, and in a balance all. An operator may have
// chosen the racks of the others.
func (l *layout) spread(all bool) {
	racks := racksOf(l.hosts)
	for i := range l.parts {
		p := &l.parts[i]
		if racks < 2 && !p.Narrowed || p.class == deleted || !(all || p.Narrowed) || !p.isFree() {
			continue
		}
		cause := meta.MoveBalance
		if p.Narrowed {
			cause = meta.MoveSpread
		}
		for n := len(p.to) - 1; n >= 0 && racksOf(p.to) < racks; n-- { // from the end: the preferred leader stays
			if !p.sharesRack(p.to[n], n) {
				continue
			}
			if h := l.best(p, n, l.in.Settings.MoveFill); h != nil && !p.sharesRack(h, -1) {
				l.exchange(p, n, h, cause)
			}
		}
		if p.cause != meta.NoMove && racksOf(p.to) == min(len(p.to), racks) {
			p.narrowed = false
		}
	}
}
