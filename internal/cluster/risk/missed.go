package risk

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// Missed describes records of a topic that a consumer group has missed, where no operator has accepted the gap yet.
type Missed struct {
	Group   string
	Offsets int64
	Causes  []string
	// MayHaveSkipped is true if the group may have skipped records that still exist.
	MayHaveSkipped bool
	// MayBeAbandoned is true if nothing shows that the group is still in use. Its findings are then only advice.
	MayBeAbandoned bool
}

// GroupRetention describes how a topic's retention waits for consumer groups to commit.
type GroupRetention struct {
	Groups []string // Groups is the value of retention.groups.
	Room   int      // Room is how many more groups retention.groups can hold.
	MaxMs  int64    // MaxMs is the value of retention.groups.max.ms.
}

func (t *Topic) waitsFor(group string) bool {
	return t.Waiting != nil && slices.Contains(t.Waiting.Groups, group)
}

// describeCommand is what a finding prints in place of a seek. A broker does not know what a group's offsets mean to
// its application, which may keep state in their metadata.
func describeCommand(group string) string { return shell.Holdfast("group describe", group).String() }

// missedFindings returns a finding for each group that has missed records. It omits groups with a committed offset
// that is still below a log start offset, because their BehindRetention finding says the same and names the first
// step.
func missedFindings(t *Topic) (list []groupReport) {
	isBehind := map[string]bool{}
	for _, r := range t.Readers {
		isBehind[r.Group] = isBehind[r.Group] || r.Committed < r.Start
	}
	for _, m := range t.Missed {
		if isBehind[m.Group] {
			continue
		}
		f := finding.MissedRecords.With(finding.Finding{Text: "group " + strconv.QuoteToGraphic(m.Group) + " has missed records",
			Why: units.PluralAs(m.Offsets, "offset was", "offsets were") + " not committed in time (" +
				strings.Join(m.Causes, ", ") + ")",
			Fix:      fmt.Sprintf("`%s` shows which; accept that when it is dealt with", describeCommand(m.Group)),
			Commands: []string{shell.Holdfast("group accept", m.Group).With("--topic", t.Name).String()}})
		if m.MayHaveSkipped { // Accepting would remove the only note of where to go back to.
			f.Why += ", and it may have skipped records that are still there"
			f.Fix, f.Commands = "this shows which, and how to read them", []string{describeCommand(m.Group)}
		}
		if m.MayBeAbandoned {
			f.Severity = finding.Passing
		}
		list = append(list, groupReport{m.Group, []finding.Finding{f}})
	}
	return list
}

// warnsOfMissed reports whether a group whose offset is below the log start calls for a warning. The gaps that the
// coordinator has recorded decide that, because the deleted offsets may have held only transaction markers. A cluster
// without retention.groups records no gaps.
func (t *Topic) warnsOfMissed(group string, gaps *Missed) bool {
	return t.Waiting == nil || t.waitsFor(group) || gaps != nil && !gaps.MayBeAbandoned
}

// canWaitForMore reports whether a group can be added to retention.groups.
func (t *Topic) canWaitForMore() bool {
	return t.Waiting != nil && t.Waiting.Room > 0 && !kafka.IsInternalTopic(t.Name)
}

// fitsList reports whether a group's name can be an item of retention.groups.
func fitsList(group string) bool {
	return group != "" && group == strings.TrimSpace(group) && !strings.Contains(group, ",")
}

// suggestedGroups returns retention.groups extended by the groups with members whose unread records are about to
// expire, as far as the list has room. A group without members gets only the room that they leave.
func suggestedGroups(t *Topic, sorted []GroupPosition) []string {
	if !t.canWaitForMore() {
		return nil
	}
	names, room, hasMembers := slices.Clone(t.Waiting.Groups), t.Waiting.Room, groupsWithMembers(t)
	for _, r := range sorted {
		if room > 0 && hasMembers[r.Group] && fitsList(r.Group) && r.IsNearLimit(t) && !slices.Contains(names, r.Group) {
			names, room = append(names, r.Group), room-1
		}
	}
	return names
}

// adjustForGroupRetention adapts the retention findings about one group to whether the group is, or could be,
// listed in retention.groups. `names` is the result of suggestedGroups.
func adjustForGroupRetention(t *Topic, readers []GroupPosition, names []string, found []finding.Finding) (list []finding.Finding) {
	group := readers[0].Group
	hasRoom := t.canWaitForMore() && len(names) < len(t.Waiting.Groups)+t.Waiting.Room
	for _, f := range found {
		switch {
		case t.waitsFor(group) && f.Kind == finding.NearRetention:
			continue
		// A group in retention.groups resumes at the log start offset regardless of auto.offset.reset, so it cannot
		// skip the remaining records.
		case t.waitsFor(group):
			f.Text = "group " + strconv.QuoteToGraphic(group) + " has missed records"
		case f.Kind == finding.NearRetention && slices.Contains(names, group):
			f.Fix += ", or have retention wait for the group"
			f.Commands = append(f.Commands, waitCommand(t, group))
		case f.Kind == finding.NearRetention && hasRoom && fitsList(group):
			f.Fix += ", or have retention wait for the group if it will return"
			f.Commands = append(f.Commands, waitCommand(t, group))
		}
		list = append(list, f)
	}
	if t.waitsFor(group) && t.Waiting.MaxMs >= 0 {
		list = append(list, maxWaitFindings(t, readers)...)
	}
	return list
}

// maxWaitFindings returns a warning if a group in retention.groups has unread records whose age is approaching
// retention.groups.max.ms.
func maxWaitFindings(t *Topic, readers []GroupPosition) []finding.Finding {
	var old []kafka.PartitionIndex
	for _, r := range readers {
		if r.isNearAgeLimit(t) && r.Oldest.Milliseconds() > AgeOfWarning(t.Waiting.MaxMs) {
			old = append(old, r.Partition)
		}
	}
	if len(old) == 0 {
		return nil
	}
	return []finding.Finding{finding.NearRetention.With(finding.Finding{Partitions: old, Fix: "get the group's consumers going",
		Text: "retention is about to stop waiting for group " + strconv.QuoteToGraphic(readers[0].Group),
		Why: fmt.Sprintf("records are older than %.0f %% of retention.groups.max.ms, which is %s", 100*warningAt,
			units.Millis(t.Waiting.MaxMs))})}
}
