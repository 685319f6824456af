package node

import (
	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/serving/admin"
)

// maxGroupSeries limits the (group, topic) pairs in each metric about unread or missed records. The pairs with the
// largest values are kept.
const maxGroupSeries = 1000

func (n *Node) fillUnread(v *admin.View) {
	waits := n.broker.GroupRetentionReport().Waits
	for _, w := range waits[:min(len(waits), maxGroupSeries)] {
		v.Unread.Kept = append(v.Unread.Kept, admin.GroupAmount{Group: w.For.Group, Topic: w.Topic, Amount: w.Bytes})
	}
	for _, partitions := range n.broker.RefusingPartitions() {
		v.Unread.Refusing += partitions
	}
	missed := n.coord.Missed()
	for _, x := range missed[:min(len(missed), maxGroupSeries)] {
		v.Unread.Missed = append(v.Unread.Missed, admin.GroupAmount{Group: x.Group, Topic: x.Topic, Amount: x.Offsets})
	}
	v.Unread.MissedUnlisted = len(missed) - len(v.Unread.Missed)
	v.Unread.MissedCount = n.coord.MissedCount()
}

// missedChecks returns health warnings about groups that have missed records. It omits groups that may be abandoned.
func (n *Node) missedChecks() (list []finding.Finding) {
	for _, x := range n.coord.Missed() {
		use := healthcheck.GroupUse{IsAwaited: x.IsNamed, HasMembers: x.HasMembers, HasResumed: healthcheck.HasResumed(x.Gaps)}
		if !use.Warns() || len(list) == maxUnreadChecks {
			continue
		}
		named := ""
		if x.IsNamed {
			named = ", which retention.groups names,"
		}
		list = append(list, finding.MissedRecords.Newf("group %q%s has missed %s of topic %s. See `%s`", x.Group,
			named, units.Plural(x.Offsets, "offset"), x.Topic, shell.Holdfast("group describe", x.Group)))
	}
	return list
}
