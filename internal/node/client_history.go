package node

import (
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// These constants limit the storms that a broker reports to health, and the conflicts in its transaction report.
const maxStormChecks, maxConflicts = 10, 100

// storms returns the groups that keep rebalancing while records wait for them.
func (n *Node) storms() []clienthistory.Storm {
	all := n.coord.Storms(n.broker.Confirmer().Stamp())
	return slices.DeleteFunc(all, func(s clienthistory.Storm) bool { return !s.DelaysRecords(n.charts.EarlierEnds) })
}

func (n *Node) fillRebalances(v *admin.View) {
	v.Rebalances.ByReason, v.Rebalances.RefusedJoins = n.coord.EventCounts()
	storms := n.storms()
	for _, s := range storms[:min(len(storms), maxGroupSeries)] {
		v.Rebalances.Storms = append(v.Rebalances.Storms, s.Group)
	}
}

// stormChecks returns warnings about the groups that keep rebalancing. They name no member, because their readers may
// lack permission to describe the group.
func (n *Node) stormChecks() (list []finding.Finding) {
	storms := n.storms()
	for _, s := range storms[:min(len(storms), maxStormChecks)] {
		list = append(list, finding.RebalanceStorm.Newf("records wait while members of group %q keep leaving or rejoining, at least "+
			"%d times in %s. See `%s`",
			s.Group, s.Count, units.Millis(int64(s.Last-s.First)), shell.Holdfast("group describe", s.Group)))
	}
	return list
}

func (n *Node) producerConflicts(now kafka.Timestamp) (list []healthcheck.ProducerConflict) {
	all := n.transactions.Conflicts(now)
	for _, c := range all[:min(len(all), maxConflicts)] {
		list = append(list, healthcheck.ProducerConflict{ID: c.TransactionalID, Fenced: c.Fenced.Label(), By: c.By.Label(),
			Count: c.Count, AgeMs: max(0, int64(now-c.Last))})
	}
	return list
}
