package restoresvc

import (
	"slices"
	"strings"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// withUnstarted returns a group's offsets in a restore point, and the offset 0 for each partition of its topics in which it
// has none. mirrorsource.Unstarted says why. The offsets of one topic are adjacent, as a commit needs them.
func withUnstarted(g archive.Group, topics map[kafka.TopicID]*archive.Topic) []archive.Commit {
	// Topics are named by their ids here, because a deleted topic may share its name with another.
	named, byID := make([]mirrorsource.Commit, 0, len(g.Commits)), map[string]*archive.Topic{}
	for _, c := range g.Commits {
		if t := topics[kafka.TopicID(c.Topic)]; t != nil && c.Offset >= 0 {
			id := string(t.ID[:])
			byID[id] = t
			named = append(named, mirrorsource.Commit{Topic: id, Partition: c.Partition, Share: c.Share})
		}
	}
	all := slices.Clone(g.Commits)
	for _, at := range mirrorsource.Unstarted(named, func(id string) int { return len(byID[id].Partitions) }) {
		all = append(all, archive.Commit{Topic: byID[at.Topic].ID, Partition: at.Partition, Unstarted: true})
	}
	slices.SortStableFunc(all, func(x, y archive.Commit) int { return slices.Compare(x.Topic[:], y.Topic[:]) })
	return all
}

// These constants limit how many groups, and how many partitions of each, a plan names as read from the start.
const unstartedGroupsShown, unstartedPartitionsShown = 20, 6

// warnOfUnstarted names the partitions with records that the restore makes a group read from their start.
func (p *restorePlanner) warnOfUnstarted() {
	if p.skipsGroups() {
		return
	}
	topics, names, groups := p.point.ByID(), map[archive.TopicID]string{}, 0
	for _, t := range p.Topics {
		names[t.ID] = t.As
	}
	for _, g := range p.point.Body.Groups {
		var places []string
		for _, c := range withUnstarted(g, topics) {
			part := topics[kafka.TopicID(c.Topic)].Partition(c.Partition)
			if c.Unstarted && names[c.Topic] != "" && part.To > part.From {
				places = append(places, kafka.TopicPartition{Topic: names[c.Topic], Partition: c.Partition}.String())
			}
		}
		if len(places) == 0 {
			continue
		}
		text := strings.Join(places[:min(len(places), unstartedPartitionsShown)], ", ")
		if more := len(places) - unstartedPartitionsShown; more > 0 {
			text += " and " + units.Plural(more, "more partition")
		}
		if groups++; groups <= unstartedGroupsShown {
			p.warn("group %.300q had no offset in %s, and reads from the start there", g.Name, text)
		}
	}
	if more := groups - unstartedGroupsShown; more > 0 {
		p.warn("%s from the start where they had no offset", units.PluralAs(more, "more group reads", "more groups read"))
	}
}
