package cutover

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops/display"
)

// This file handles the promotion of only some of a link's topics. An application that writes to those topics also
// reads other topics, which stay mirrors or were promoted earlier, and needs its committed offsets there. No broker
// knows which group belongs to which producer. So the operator names the groups to migrate, or else every idle
// group is migrated.

// PartialImpact lists the groups and producers that are affected when only some of a link's topics are promoted.
type PartialImpact struct {
	// Mirrors holds the link's topics that stay mirrors.
	Mirrors Sample           `json:"mirrors,omitzero"`
	Groups  []AffectedGroup  `json:"groups,omitzero"`
	Writers []TopicProducers `json:"writers,omitzero"`
	// SplitProducers holds the transactional ids that have written both to promoted topics and to topics that stay
	// mirrors.
	SplitProducers []SplitProducer `json:"straddlers,omitzero"`
}

// AffectedGroup is a source group that reads topics of the link.
type AffectedGroup struct {
	Group string `json:"group"`
	// Promoted holds the group's topics that this run promotes. Others holds the group's remaining topics in the
	// link.
	Promoted []string `json:"reads_promoted,omitzero"`
	Others   []string `json:"reads_others,omitzero"`
	// Stays is the reason why the group's offsets in Others are not migrated, or nil if they are.
	Stays *mirrorsource.Error `json:"stays,omitzero"`
	// AlreadyMigrated is true if the group has already consumed further in this cluster, and needs none of the
	// source's offsets.
	AlreadyMigrated bool `json:"arrived,omitzero"`
}

// TopicProducers holds the producers that the source remembers for a topic that is being promoted.
type TopicProducers struct {
	Topic string `json:"topic"`
	mirrorsource.Writers
}

// SplitProducer is a transactional producer that writes both to promoted topics and to topics that stay mirrors. It
// cannot work in either cluster after the promotion.
type SplitProducer struct {
	ID       string   `json:"transactional_id"`
	Promoted []string `json:"promoted"`
	Mirrors  []string `json:"mirrors"`
}

// Unnamed is the cause for a group that could be migrated but is not, because the operator named other groups with
// --groups.
const Unnamed mirrorsource.Cause = "unnamed"

// unnamedWait is how long a promotion waits for the input topics of a group that the operator did not name to catch
// up. The wait is short because the group may belong to another application.
const unnamedWait = 10 * time.Second

// others returns the link's topics that are not being promoted, but in which groups may get their offsets migrated.
// Standby topics are excluded, because sync rounds copy their offsets. Topics promoted by force are excluded,
// because a source offset may stand for output that was never copied. Topics closed by a failback are excluded,
// because a source offset may refer to other records.
func (s promotionScope) others() []mirrorcall.Topic {
	inside := topicSetOf(s.topics)
	return slices.DeleteFunc(TopicSelector{}.here(s.status), func(t mirrorcall.Topic) bool {
		return inside[t.Name].Name != "" || t.Phase == standbyPhase || t.Phase == forcedPhase || t.Failback.IsClosed()
	})
}

// inputs returns the names of the link's topics that stay mirrors in this promotion.
func (s promotionScope) inputs() []string { return namesOf(copying(s.others())) }

func (s promotionScope) isNamed(group string) bool { return slices.Contains(s.named, group) }

// affectedGroups decides, from two snapshots of the source, which groups can be migrated with the promoted topics.
// The snapshot `before` was complete `ago` before the link's status was requested.
func (s promotionScope) affectedGroups(before, now sourceSnapshot, ago time.Duration) (list []AffectedGroup) {
	inside, outside := topicSetOf(s.topics), topicSetOf(s.others())
	for _, g := range now.groups {
		x := AffectedGroup{Group: g.Name, Promoted: inside.among(topicsOf(g)), Others: outside.among(topicsOf(g))}
		switch {
		case len(x.Promoted)+len(x.Others) == 0:
			continue
		case len(x.Others) == 0:
		case len(s.named) > 0 && !s.isNamed(g.Name) && len(x.Promoted) == 0:
			x.Stays = mirrorsource.Errorf(Unnamed, "--groups does not name it")
		default:
			x.Stays = cmp.Or(outside.whyNotIdle(before.group(g.Name), g), outside.behind(g, now.inputs, ago))
		}
		list = append(list, x)
	}
	return list
}

// whyNotIdle returns why a group's offsets in these topics may not match its output. It returns nil if the group
// has no members and its offsets are stable and unchanged between `was` and `is`.
func (c topicSet) whyNotIdle(was, is mirrorsource.Group) *mirrorsource.Error {
	switch {
	case is.Members > 0:
		return mirrorsource.Errorf(Consumed, "it has members at the source")
	case c.unknown(is) != nil:
		return c.unknown(is)
	case c.unknown(was) != nil:
		return mirrorsource.Errorf(Unequal, "the source has only just told its offsets")
	case c.hasChanged(was, is):
		return mirrorsource.Errorf(Consumed, "its offsets at the source have just changed")
	}
	return nil
}

// namedGroupObstacles returns what prevents the groups that the operator named from continuing in this cluster, in
// any topic that they read.
func (s promotionScope) namedGroupObstacles(now sourceSnapshot, affected []AffectedGroup) (list []Obstacle) {
	left := unmirrored(now.cluster, s.status)
	for _, name := range s.named {
		g, place := now.group(name), "group "+name
		i := slices.IndexFunc(affected, func(x AffectedGroup) bool { return x.Group == name })
		lacking := slices.DeleteFunc(topicsOf(g), func(topic string) bool { return !slices.Contains(left, topic) })
		switch {
		case len(lacking) > 0:
			list = append(list, obstacle(Unmirrored, place, "it reads what has no mirror here: %s", display.SomeNames(lacking)))
		case i < 0 && g.Error != nil:
			list = append(list, obstacle(g.Error.Cause, place, "its offsets are not known: %s", g.Error.Text))
		case i < 0:
			list = append(list, obstacle(NoGroup, place, "the source has no offsets of it in the topics that can move"))
		case affected[i].Stays != nil:
			list = append(list, obstacle(affected[i].Stays.Cause, place, "%s", affected[i].Stays.Text))
		}
	}
	return list
}

// briefWaitReason returns what a group is waiting for that could probably be migrated soon. It returns "" if there
// is no such group, or once unnamedWait has passed.
func briefWaitReason(affected []AffectedGroup, ago time.Duration) string {
	for _, x := range affected {
		if x.Stays != nil && x.Stays.Cause != Unnamed && !isPermanent(x.Stays.Cause) && ago < unnamedWait {
			return "group " + x.Group + ": " + x.Stays.Text
		}
	}
	return ""
}

// groupMigrations returns the offset migration of each affected group, based on the plan's snapshot of the source.
func (p PromotionPlan) groupMigrations() (migrations []GroupMigration) {
	inside, known := topicSetOf(p.scope.topics), topicSetOf(p.scope.status.Topics)
	all := topicSetOf(slices.Concat(p.scope.topics, p.scope.others()))
	for _, x := range p.Partial.Groups {
		here := all
		if x.Stays != nil {
			here = inside
		}
		m := here.migrationOf(p.snapshot.group(x.Group))
		m.Left = slices.DeleteFunc(m.Left, func(topic string) bool {
			return all[topic].Name != "" || known[topic].Phase == standbyPhase
		})
		migrations = append(migrations, m)
	}
	return migrations
}

// dropOptionalGroups removes the failed or unnecessary migrations of groups that read no promoted topic and were
// not named by the operator. Such groups never block a promotion.
func (p *PromotionPlan) dropOptionalGroups() {
	for i := range p.Partial.Groups {
		x := &p.Partial.Groups[i]
		at := slices.IndexFunc(p.Groups, func(m GroupMigration) bool { return m.Group == x.Group })
		if at < 0 {
			continue
		}
		m := p.Groups[at]
		x.AlreadyMigrated = x.Stays == nil && m.Error == nil && m.Raised == 0 && len(m.Changes) == 0 && len(m.Higher) > 0
		if len(x.Promoted) > 0 || p.scope.isNamed(x.Group) {
			continue
		}
		x.Stays = m.Error
		if x.Stays != nil || x.AlreadyMigrated {
			p.Groups = slices.Delete(p.Groups, at, at+1)
		}
	}
}

// dropActiveGroups handles unnamed groups that have become active at the source since the plan was made. Their
// offsets in topics outside this promotion are not migrated.
func (p *PromotionPlan) dropActiveGroups(now sourceSnapshot) {
	inside, outside := topicSetOf(p.scope.topics), topicSetOf(p.scope.others())
	for i := range p.Partial.Groups {
		x := &p.Partial.Groups[i]
		if x.Stays != nil || len(x.Others) == 0 || p.scope.isNamed(x.Group) {
			continue
		}
		if x.Stays = outside.whyNotIdle(p.snapshot.group(x.Group), now.group(x.Group)); x.Stays == nil {
			continue
		}
		x.AlreadyMigrated = false
		for k := range p.Groups {
			if m := &p.Groups[k]; m.Group == x.Group {
				m.Offsets = inside.commitsOf(mirrorsource.Group{Commits: m.Offsets})
			}
		}
		p.Groups = slices.DeleteFunc(p.Groups, func(m GroupMigration) bool { return m.Group == x.Group && len(m.Offsets) == 0 })
	}
}

// Staying returns the groups whose offsets could not be migrated, except for those that the operator left out of
// --groups.
func (b PartialImpact) Staying() []AffectedGroup {
	return slices.DeleteFunc(slices.Clone(b.Groups), func(x AffectedGroup) bool { return x.Stays == nil || x.Stays.Cause == Unnamed })
}

// WouldStarve reports whether a promotion of only some topics is refused because a group still reads those topics
// at the source.
func (p PromotionPlan) WouldStarve() bool {
	return p.Partial.Mirrors.Count > 0 && slices.ContainsFunc(p.Partial.Groups, func(x AffectedGroup) bool {
		return len(x.Promoted) > 0 && slices.ContainsFunc(p.Obstacles, func(o Obstacle) bool {
			return o.Cause == Consumed && strings.TrimPrefix(o.Resource, "share ") == "group "+x.Group
		})
	})
}

// writers returns the source's producers of the promoted topics, and the transactional producers that also write to
// topics that stay mirrors. The result is only informational, so an error is reported in the result and does not
// stop the promotion.
func (l Link) writers(ctx context.Context, promoted, mirrors []string) (list []TopicProducers, both []SplitProducer) {
	a, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.GetProducers, Topics: slices.Concat(promoted, mirrors)})
	byID := map[string]*SplitProducer{}
	for _, topic := range promoted {
		w := a.Writers[topic]
		w.Error = cmp.Or(w.Error, mirrorsource.ErrorOf(err))
		list = append(list, TopicProducers{topic, w})
		for _, id := range w.Transactional {
			byID[id] = cmp.Or(byID[id], &SplitProducer{ID: id})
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
