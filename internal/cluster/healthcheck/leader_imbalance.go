package healthcheck

import (
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

// LeaderImbalance warns that other brokers have led `ledByOthers` of the `preferred` partitions for which this
// broker is the preferred leader, for the duration `lasted`.
func LeaderImbalance(ledByOthers, preferred int, topic string, lasted time.Duration, isAutomatic bool) (c finding.Finding) {
	if ledByOthers == 0 {
		return c
	}
	why := "They move back once all their replicas are in sync, and this broker has room and reaches them"
	if !isAutomatic {
		why = "auto.leader.rebalance.enable is false"
	}
	c = finding.UnevenLeaders.Newf(
		"for %s, others have led %d of the %s this broker. %s; `%s` moves those of a topic",
		units.Duration(lasted.Round(time.Minute)), ledByOthers,
		units.PluralAs(preferred, "partition that prefers", "partitions that prefer"), why, shell.Holdfast("topic elect", topic))
	return c
}
