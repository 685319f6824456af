package reassignment

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// spread plans moves that distribute partitions over more racks. It handles the partitions that the planner placed
// in fewer racks while a rack was down. Other partitions are handled only if `all` is true, as in a balance,
// because an operator may have chosen their racks on purpose.
func (l *layout) spread(all bool) {
	racks, reach := racksOf(l.hosts), l.openRacks()
	for i := range l.parts {
		p := &l.parts[i]
		if !all && !p.Narrowed || p.class == deleted || racksOf(p.to) >= min(len(p.to), reach) || !p.isMovable() {
			continue
		}
		cause := meta.ReassignBalance
		if p.Narrowed {
			cause = meta.ReassignSpread
		}
		for n := len(p.to) - 1; n >= 0; n-- { // Start with the last replica, so that the preferred leader stays in place.
			if countInRack(p.to, p.to[n]) == 0 || !p.Narrowed && !l.mayMoveFrom(p, p.to[n]) {
				continue
			}
			if h := l.bestTarget(p, p.to, l.in.Settings.MoveFill); h != nil && countInRack(p.to, h) == 0 {
				l.replaceReplica(p, n, h, cause)
				l.leadInLeaderRack(p)
			}
		}
		// Keep the partition marked as narrowed while one of the racks is still down.
		p.narrowed = p.narrowed && racksOf(p.to) < racks
	}
}

// openRacks returns the number of racks that have a live broker that is not being emptied.
func (l *layout) openRacks() int {
	return racksOf(l.openHosts())
}

// isNarrow reports whether the replicas span fewer racks than they could, given that `racks` racks are available.
func (l *layout) isNarrow(replicas []kafka.BrokerID, racks int) bool {
	return racksOf(l.hostsOf(replicas)) < min(len(replicas), racks)
}
