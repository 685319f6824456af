package reassignment

import (
	"cmp"
	"maps"
	"slices"
)

// relieve moves replicas off disks that are more than `percent` full, even if that worsens the balance. The disks take turns: a new
// broker can receive each partition only once, so the first of three full disks would otherwise use up all the
// partitions.
func (l *layout) relieve(open []*host, percent int) {
	isCrowded := func(h *host) bool { return h.isFull() || h.isAbove(percent) }
	if !slices.ContainsFunc(open, isCrowded) {
		return
	}
	s := newBalancer(l, heavy, open, l.movableReplicas(heavy, 0))
	l.relieves = true
	defer func() { l.relieves = false }()
	anywhere := func(*host, float64) bool { return true }
	for _, from := range slices.Clone(s.open) {
		if !from.isFull() || s.isFreeingSpace(from) {
			continue
		}
		for _, o := range s.movable[from] {
			if o.of.canEndWithout(from) && s.shift(o.of, from, anywhere) {
				break
			}
		}
	}
	left := maps.Clone(s.movable)
	turns := slices.SortedStableFunc(slices.Values(s.open), func(a, b *host) int { return cmp.Compare(a.freed, b.freed) })
	for ; len(turns) > 0; turns = turns[1:] {
		from := turns[0]
		for from.isAbove(percent) && len(left[from]) > 0 {
			o := left[from][0]
			left[from] = left[from][1:]
			if s.shift(o.of, from, anywhere) {
				turns = append(turns, from)
				break
			}
		}
	}
}

// isFreeingSpace reports whether a running reassignment that is able to complete will remove data from the broker.
func (l *layout) isFreeingSpace(h *host) bool {
	for i := range l.parts {
		if p := &l.parts[i]; p.class == heavy && p.blocker == nil && slices.Contains(p.Removing, h.id) && p.canEndWithout(nil) {
			return true
		}
	}
	return false
}

// canEndWithout reports whether enough target replicas can get in sync to complete a reassignment while the full
// disks stay full. It assumes that a broker with free space replaces `leaving`. With a nil `leaving`, it checks the
// running reassignment.
func (p *plannedPartition) canEndWithout(leaving *host) bool {
	copies := 0
	for _, h := range p.to {
		if h == leaving || p.InSync(h.id) || !h.isFull() {
			copies++
		}
	}
	if leaving == nil {
		return copies >= p.InSyncToFinish(p.Removing...)
	}
	return copies >= p.InSyncToFinish(leaving.id)
}
