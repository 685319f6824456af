package planner

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// spread gives partitions more racks: those that were narrowed while a rack was down, and in a balance all. An operator may have
// chosen the racks of the others.
func (l *layout) spread(all bool) {
	racks, reach := racksOf(l.hosts), l.openRacks()
	for i := range l.parts {
		p := &l.parts[i]
		if !all && !p.Narrowed || p.class == deleted || racksOf(p.to) >= min(len(p.to), reach) || !p.isFree() {
			continue
		}
		cause := meta.MoveBalance
		if p.Narrowed {
			cause = meta.MoveSpread
		}
		for n := len(p.to) - 1; n >= 0; n-- { // from the end: the preferred leader stays
			if neighbours(p.to, p.to[n]) == 0 || !p.Narrowed && !l.mayGive(p, p.to[n]) {
				continue
			}
			if h := l.best(p, p.to, l.in.Settings.MoveFill); h != nil && neighbours(p.to, h) == 0 {
				l.exchange(p, n, h, cause)
			}
		}
		p.narrowed = p.narrowed && racksOf(p.to) < racks // the mark stays for a rack that is still down
	}
}

// openRacks counts the racks in which a broker is open.
func (l *layout) openRacks() int {
	return racksOf(slices.DeleteFunc(slices.Clone(l.hosts), func(h *host) bool { return h.standing != open }))
}

// isNarrow reports whether replicas are in fewer racks than they could be, of so many.
func (l *layout) isNarrow(replicas []kafka.BrokerID, racks int) bool {
	return racksOf(l.hostsOf(replicas)) < min(len(replicas), racks)
}
