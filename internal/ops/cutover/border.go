package cutover

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/source"
	"holdfast/internal/ops/display"
)

// A promotion of some topics draws a border. The application that writes to them reads others, which stay mirrors or were
// promoted earlier, and needs its offsets there. No broker knows which group belongs to a producer. So the operator names the
// groups, or else every group that is at rest comes along.

// Border is who works on both sides of a promotion.
type Border struct {
	// Mirrors are the topics that stay mirrors.
	Mirrors Sample     `json:"mirrors,omitzero"`
	Groups  []Crossing `json:"groups,omitzero"`
	Writers []Writing  `json:"writers,omitzero"`
	// Straddlers are transactional ids that have written to both sides.
	Straddlers []Straddler `json:"straddlers,omitzero"`
}

// Crossing is a group that reads topics of the link.
type Crossing struct {
	Group string `json:"group"`
	// Promoted are its topics that this run promotes, and Others the rest of those in the link.
	Promoted []string `json:"reads_promoted,omitzero"`
	Others   []string `json:"reads_others,omitzero"`
	// Stays is why its offsets in Others do not move; nil: they do.
	Stays *source.Error `json:"stays,omitzero"`
	// Arrived: it has read on here, and needs none of these offsets.
	Arrived bool `json:"arrived,omitzero"`
}

// Writing is what the source remembers of the producers of a promoted topic.
type Writing struct {
	Topic string `json:"topic"`
	source.Writers
}

// Straddler is a producer that cannot work in either cluster after the promotion.
type Straddler struct {
	ID       string   `json:"transactional_id"`
	Promoted []string `json:"promoted"`
	Mirrors  []string `json:"mirrors"`
}

// Unnamed is why a group stays although it could move: the operator has named others.
const Unnamed source.Cause = "unnamed"

// unnamedWait is how long a promotion waits for the inputs of a group that nobody has named. It may be another application's.
const unnamedWait = 10 * time.Second

// others are the topics of the link outside the scope. The groups of a standby's are left to its rounds. After a promotion by
// force, an offset at the source may stand for results that never came here, and after a way back for other records.
func (s scope) others() []mirrorcall.Topic {
	inside := copiesOf(s.topics)
	return slices.DeleteFunc(Choice{}.here(s.status), func(t mirrorcall.Topic) bool {
		return inside[t.Name].Name != "" || t.Phase == standbyPhase || t.Phase == forcedPhase || t.Back.IsClosed()
	})
}

// inputs are the names of the topics that stay mirrors.
func (s scope) inputs() []string { return namesOf(copying(s.others())) }

func (s scope) isNamed(group string) bool { return slices.Contains(s.named, group) }

// crossings judges the groups by two sights. The earlier was complete so long before the status was asked for.
func (s scope) crossings(before, now sight, ago time.Duration) (list []Crossing) {
	inside, outside := copiesOf(s.topics), copiesOf(s.others())
	for _, g := range now.groups {
		x := Crossing{Group: g.Name, Promoted: inside.among(topicsOf(g)), Others: outside.among(topicsOf(g))}
		switch {
		case len(x.Promoted)+len(x.Others) == 0:
			continue
		case len(x.Others) == 0:
		case len(s.named) > 0 && !s.isNamed(g.Name) && len(x.Promoted) == 0:
			x.Stays = source.Errorf(Unnamed, "--groups does not name it")
		default:
			x.Stays = cmp.Or(outside.unrest(before.group(g.Name), g), outside.behind(g, now.inputs, ago))
		}
		list = append(list, x)
	}
	return list
}

// unrest is why the offsets of a group in these topics may not match its results; nil: they are stable, and have not changed.
func (c copies) unrest(was, is source.Group) *source.Error {
	switch {
	case is.Members > 0:
		return source.Errorf(Consumed, "it has members at the source")
	case c.unknown(is) != nil:
		return c.unknown(is)
	case c.unknown(was) != nil:
		return source.Errorf(Unequal, "the source has only just told its offsets")
	case c.hasChanged(was, is):
		return source.Errorf(Consumed, "its offsets at the source have just changed")
	}
	return nil
}

// ofNamed is what keeps the named groups from going on here, in all that they read.
func (s scope) ofNamed(now sight, crossings []Crossing) (list []Obstacle) {
	left := unmirrored(now.cluster, s.status)
	for _, name := range s.named {
		g, place := now.group(name), "group "+name
		i := slices.IndexFunc(crossings, func(x Crossing) bool { return x.Group == name })
		lacking := slices.DeleteFunc(topicsOf(g), func(topic string) bool { return !slices.Contains(left, topic) })
		switch {
		case len(lacking) > 0:
			list = append(list, obstacle(Unmirrored, place, "it reads what has no mirror here: %s", display.SomeNames(lacking)))
		case i < 0 && g.Error != nil:
			list = append(list, obstacle(g.Error.Cause, place, "its offsets are not known: %s", g.Error.Text))
		case i < 0:
			list = append(list, obstacle(NoGroup, place, "the source has no offsets of it in the topics that can move"))
		case crossings[i].Stays != nil:
			list = append(list, obstacle(crossings[i].Stays.Cause, place, "%s", crossings[i].Stays.Text))
		}
	}
	return list
}

// worthAMoment is what a group waits for that would come along soon, or empty.
func worthAMoment(crossings []Crossing, ago time.Duration) string {
	for _, x := range crossings {
		if x.Stays != nil && x.Stays.Cause != Unnamed && !isLasting(x.Stays.Cause) && ago < unnamedWait {
			return "group " + x.Group + ": " + x.Stays.Text
		}
	}
	return ""
}

// moves are those of the groups as the plan's sight has them. Rounds copy the offsets in the topics of a standby, so for those
// there are only the changes.
func (p PromotionPlan) moves() (moves []Move) {
	inside, known := copiesOf(p.scope.topics), copiesOf(p.scope.status.Topics)
	all := copiesOf(slices.Concat(p.scope.topics, p.scope.others()))
	for _, x := range p.Border.Groups {
		here := all
		if x.Stays != nil {
			here = inside
		}
		m := here.moveOf(p.sight.group(x.Group))
		m.Offsets = slices.DeleteFunc(m.Offsets, func(c source.Commit) bool { return here[c.Topic].Phase == standbyPhase })
		m.Left = slices.DeleteFunc(m.Left, func(topic string) bool {
			return all[topic].Name != "" || known[topic].Phase == standbyPhase
		})
		if len(m.Offsets)+len(m.Changes) > 0 {
			moves = append(moves, m)
		}
	}
	return moves
}

// dropBystanders takes the moves out that cannot be made, or need not be, of groups that only came along. Those stop nothing.
func (p *PromotionPlan) dropBystanders() {
	for i := range p.Border.Groups {
		x := &p.Border.Groups[i]
		at := slices.IndexFunc(p.Groups, func(m Move) bool { return m.Group == x.Group })
		if at < 0 {
			continue
		}
		m := p.Groups[at]
		x.Arrived = x.Stays == nil && m.Error == nil && m.Raised == 0 && len(m.Changes) == 0 && len(m.Higher) > 0
		if len(x.Promoted) > 0 || p.scope.isNamed(x.Group) {
			continue
		}
		x.Stays = m.Error
		if x.Stays != nil || x.Arrived {
			p.Groups = slices.Delete(p.Groups, at, at+1)
		}
	}
}

// dropRestless leaves the groups behind that have gone on at the source since the plan was made.
func (p *PromotionPlan) dropRestless(now sight) {
	inside, outside := copiesOf(p.scope.topics), copiesOf(p.scope.others())
	for i := range p.Border.Groups {
		x := &p.Border.Groups[i]
		if x.Stays != nil || len(x.Others) == 0 || p.scope.isNamed(x.Group) {
			continue
		}
		if x.Stays = outside.unrest(p.sight.group(x.Group), now.group(x.Group)); x.Stays == nil {
			continue
		}
		x.Arrived = false
		for k := range p.Groups {
			if m := &p.Groups[k]; m.Group == x.Group {
				m.Offsets = inside.of(source.Group{Commits: m.Offsets})
			}
		}
		p.Groups = slices.DeleteFunc(p.Groups, func(m Move) bool { return m.Group == x.Group && len(m.Offsets) == 0 })
	}
}

// Staying are the groups that have not come along, without those that the operator has left out.
func (b Border) Staying() []Crossing {
	return slices.DeleteFunc(slices.Clone(b.Groups), func(x Crossing) bool { return x.Stays == nil || x.Stays.Cause == Unnamed })
}

// WouldStarve reports whether the promotion of some topics is refused for a group that still reads them at the source.
func (p PromotionPlan) WouldStarve() bool {
	return p.Border.Mirrors.Count > 0 && slices.ContainsFunc(p.Border.Groups, func(x Crossing) bool {
		return len(x.Promoted) > 0 && slices.ContainsFunc(p.Obstacles, func(o Obstacle) bool {
			return o.Cause == Consumed && strings.TrimPrefix(o.Place, "share ") == "group "+x.Group
		})
	})
}

// writers asks who has written on each side. It only informs, so a source or a broker that does not tell stops nothing.
func (l Link) writers(ctx context.Context, promoted, mirrors []string) (list []Writing, both []Straddler) {
	a, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.AskWriters, Topics: slices.Concat(promoted, mirrors)})
	byID := map[string]*Straddler{}
	for _, topic := range promoted {
		w := a.Writers[topic]
		w.Error = cmp.Or(w.Error, source.ErrorOf(err))
		list = append(list, Writing{topic, w})
		for _, id := range w.Transactional {
			byID[id] = cmp.Or(byID[id], &Straddler{ID: id})
			byID[id].Promoted = append(byID[id].Promoted, topic)
		}
	}
	for _, topic := range mirrors {
		for _, id := range a.Writers[topic].Transactional {
			if x := byID[id]; x != nil {
				x.Mirrors = append(x.Mirrors, topic)
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		if len(byID[id].Mirrors) > 0 {
			both = append(both, *byID[id])
		}
	}
	return list, both
}
