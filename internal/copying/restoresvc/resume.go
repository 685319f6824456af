package restoresvc

import (
	"strings"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/resume"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// resumeAt returns a group's offsets in the restored topics, and the partitions with records in which it had none. `names`
// holds the local names of the restored topics, and `ends` the ends of incomplete partitions. The group's coordinator
// compares the offsets with those that it has.
func resumeAt(g archive.Group, topics map[kafka.TopicID]*archive.Topic, names map[kafka.TopicID]string,
	ends map[kafka.TopicPartition]kafka.Offset) (commits []mirrorsource.Commit, unstarted []string) {
	byName := map[string]*archive.Topic{}
	for _, c := range g.Commits {
		name, t := names[kafka.TopicID(c.Topic)], topics[kafka.TopicID(c.Topic)]
		if name == "" || t == nil || c.Offset < 0 || c.Partition < 0 || int(c.Partition) >= len(t.Partitions) {
			continue
		}
		if c.Unstarted {
			c.Offset = resume.None
		}
		byName[name] = t
		commits = append(commits, mirrorsource.Commit{Topic: name, Partition: c.Partition, Offset: c.Offset, Metadata: c.Metadata,
			Share: c.Share})
	}
	commits = resume.WithMissing(commits, func(name string) int { return len(byName[name].Partitions) })
	for i, c := range commits {
		at, p := kafka.TopicPartition{Topic: c.Topic, Partition: c.Partition}, byName[c.Topic].Partitions[c.Partition]
		if end, lacks := ends[at]; lacks {
			p.To = end
		}
		step := resume.Decide(resume.Facts{Offset: c.Offset, Current: resume.None, Start: p.From, End: p.To, SharedBelow: p.To})
		commits[i].Offset = step.To
		if step.Why == resume.Unstarted {
			unstarted = append(unstarted, at.String())
		}
	}
	return commits, unstarted
}

// These constants limit how many groups, and how many partitions of each, a plan names as read from the start.
const unstartedGroupsShown, unstartedPartitionsShown = 20, 6

// planGroups counts the groups that get offsets, and names the partitions with records that they will read from the start.
func (p *restorePlanner) planGroups() {
	topics, names, groups := p.point.ByID(), map[kafka.TopicID]string{}, 0
	for _, t := range p.Topics {
		names[kafka.TopicID(t.ID)] = t.As
	}
	for _, g := range p.point.Body.Groups {
		commits, places := resumeAt(g, topics, names, nil)
		if len(commits) > 0 {
			p.Groups++
		}
		if len(places) == 0 || p.skipsGroups() {
			continue
		}
		text := strings.Join(places[:min(len(places), unstartedPartitionsShown)], ", ")
		if more := len(places) - unstartedPartitionsShown; more > 0 {
			text += " and " + units.Plural(more, "more partition")
		}
		groups++
		if groups <= unstartedGroupsShown {
			p.warn("group %.300q had no offset in %s, and reads from the start there", g.Name, text)
		}
	}
	if more := groups - unstartedGroupsShown; more > 0 {
		p.warn("%s from the start where they had no offset", units.PluralAs(more, "more group reads", "more groups read"))
	}
	if p.skipsGroups() && p.Groups > 0 {
		p.Groups, p.GroupsSkipped = 0, p.Groups
		p.warn("%s no offsets in %s, to avoid a lag that nobody reads; --group-offsets restores those of the point",
			units.PluralAs(p.GroupsSkipped, "group gets", "groups get"), p.call.Restore.As)
	}
}
