package cutover

import (
	"slices"

	"holdfast/internal/copying/mirrorsource"
)

// redelivery returns which records of the set's mirrors a share group of the source gets in this cluster although
// it would not get them at the source. `ends` holds the source's end offsets.
func (c topicSet) redelivery(g mirrorsource.Group, ends mirrorsource.Offsets) mirrorsource.Redelivery {
	starts, covered := mirrorsource.Offsets{}, mirrorsource.Offsets{}
	for _, topic := range c.among(g.ShareTopics) {
		covered[topic] = ends[topic]
		for _, p := range c[topic].Partitions {
			starts[topic] = append(starts[topic], p.Start)
		}
	}
	return g.Redelivery(starts, covered)
}

// redeliveries returns the redelivery of each share group that the promotion migrates. A standby has copied the
// offsets of its groups already, so those groups need not be in p.Groups.
func (p PromotionPlan) redeliveries() (list []mirrorsource.Redelivery) {
	ends := mirrorsource.Offsets{}
	for _, t := range copying(p.scope.status.Topics) {
		ends[t.Name] = slices.Concat(p.snapshot.ends[t.Name], p.snapshot.inputs[t.Name]) // a topic is in one of the two
	}
	promoted, all := topicSetOf(p.scope.topics), topicSetOf(p.scope.status.Topics)
	for _, g := range p.snapshot.groups {
		if !g.IsShare() {
			continue
		}
		topics := promoted
		if i := slices.IndexFunc(p.Groups, func(m GroupMigration) bool { return m.Group == g.Name }); i >= 0 {
			if p.Groups[i].hasContinuedHere() {
				continue
			}
			topics = all
		}
		if r := topics.redelivery(g, ends); r.IsAny() {
			list = append(list, r)
		}
	}
	return list
}

// hasContinuedHere reports whether the group migrated earlier, so that its state at the source is outdated.
func (m GroupMigration) hasContinuedHere() bool { return m.Raised == 0 && len(m.Higher) > 0 }
