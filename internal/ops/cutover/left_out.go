package cutover

import (
	"time"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/platform/units"
)

// omissions returns an obstacle for each item that the standby's last sync round did not copy completely.
func (s promotionScope) omissions() (list []Obstacle) {
	if s.pattern == nil {
		return nil
	}
	if s.status.Listed > len(s.status.Omitted) {
		list = append(list, obstacle(mirrorstatus.LeftOut, "", "the last round has left out %s",
			units.PluralAs(s.status.Listed, "topic, partition or group", "topics, partitions or groups")))
	}
	stored := map[string]bool{}
	for _, o := range s.status.Omitted {
		stored[o.Resource()] = true
		list = append(list, obstacle(o.Cause, o.Resource(), "no complete copy for %s: %s",
			units.Duration(o.For.Round(time.Second)), o.Text))
	}
	var watched []mirrorcall.Note
	if s.status.Controller != nil && s.status.Listed > 0 {
		watched = s.status.Controller.Listed
	}
	for _, n := range watched {
		if !stored[n.Resource()] {
			list = append(list, obstacle(n.Cause, n.Resource(), "%s", n.Text))
		}
	}
	return list
}

// outside returns an obstacle for each mirror that a failover promotes although the standby's pattern does not
// cover it.
func (s promotionScope) outside() (list []Obstacle) {
	if s.pattern == nil {
		return nil
	}
	for _, topic := range mirrorstatus.Outside(s.status) {
		list = append(list, obstacle(mirrorstatus.LeftOut, topic,
			"it is outside the pattern: its replication lag (RPO) is not measured, and no group offsets are copied"))
	}
	return list
}
