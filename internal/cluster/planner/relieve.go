package planner

import (
	"cmp"
	"maps"
	"slices"
)

// relieve takes replicas from disks that are too full, whatever that does to the balance. The disks take turns: one new broker
// gets each partition only once, and the first of three full disks would use them all up.
func (s *scale) relieve() {
	anywhere := func(*host) bool { return true }
	for _, from := range slices.Clone(s.open) {
		if !from.isFull() || s.getsRoom(from) {
			continue
		}
		for _, o := range s.offers[from] {
			if o.of.canEndWithout(from) && s.shift(o.of, from, anywhere) {
				break
			}
		}
	}
	left := maps.Clone(s.offers)
	turns := slices.SortedStableFunc(slices.Values(s.open), func(a, b *host) int { return cmp.Compare(a.freed, b.freed) })
	for ; len(turns) > 0; turns = turns[1:] {
		from := turns[0]
		for s.isCrowded(from) && len(left[from]) > 0 {
			o := left[from][0]
			left[from] = left[from][1:]
			if s.shift(o.of, from, anywhere) {
				turns = append(turns, from)
				break
			}
		}
	}
}

func (s *scale) isCrowded(h *host) bool {
	return h.disk != nil && h.disk.Total > 0 && h.used-h.freed > h.disk.share(s.in.Settings.MoveFill+relieveAbove)
}

// getsRoom reports whether a move that can end is taking bytes from the broker.
func (l *layout) getsRoom(h *host) bool {
	for i := range l.parts {
		if p := &l.parts[i]; p.class == heavy && p.holdUp == nil && slices.Contains(p.Removing, h.id) && p.canEndWithout(nil) {
			return true
		}
	}
	return false
}

// canEndWithout reports whether a move can end while full disks stay full, if one with room takes the place of leaving.
func (p *part) canEndWithout(leaving *host) bool {
	copies := 0
	for _, h := range p.to {
		if h == leaving || p.InSync(h.id) || !h.isFull() {
			copies++
		}
	}
	if leaving == nil {
		return copies >= p.CopiesToEndMove(p.Removing...)
	}
	return copies >= p.CopiesToEndMove(leaving.id)
}
