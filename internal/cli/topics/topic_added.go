package topics

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/ops/display"
	"holdfast/internal/ops/lag"
	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/position"
)

// skipReasons explains each lag.SkipCause, in the order of the causes.
var skipReasons = [...]string{
	lag.NotCommitted: "the group has not committed in this topic yet",
	lag.NoMembership: "no member is known to have joined the group in this cluster. Consumers that subscribe to the topic are " +
		"protected, but consumers that assign partitions themselves are not",
	lag.NotGuaranteed: "only a Holdfast cluster that `holdfast cluster upgrade` has brought to feature level 25 prevents that",
}

// warnUnprotected names the groups that may skip the first records of the partitions that are about to be added.
// `growing` holds the settings of each topic that grows.
func (a *App) warnUnprotected(ctx context.Context, growing map[string]plan.Settings) {
	if len(growing) == 0 {
		return
	}
	topics := slices.Sorted(maps.Keys(growing))
	all, unknown := lag.Source{Conn: a.Conn, Timeout: position.OffsetsMax}.FindUnprotected(ctx, topics)
	for _, topic := range topics {
		var byCause [len(skipReasons)][]string
		retained := growing[topic].Waiting().Groups // These groups always begin at the log start.
		for _, u := range all {
			if u.Topic == topic && !slices.Contains(retained, u.Group) {
				byCause[u.Cause] = append(byCause[u.Cause], u.Group)
			}
		}
		for cause, groups := range byCause {
			if len(groups) > 0 {
				a.Talk("warning: %s: with auto.offset.reset=latest, %s may skip the first records of the new partitions: %s. "+
					"Set auto.offset.reset=earliest in the consumers.", display.Clean(topic), skippersText(groups), skipReasons[cause])
			}
		}
	}
	if unknown != nil {
		a.Talk("warning: not every group could be checked for whether it may skip the first records of the new partitions: %s",
			display.Clean(unknown.Error()))
	}
}

// skippersText formats the names of up to five groups.
func skippersText(groups []string) string {
	const shown = 5
	if len(groups) == 1 {
		return "group " + display.Clean(groups[0])
	}
	text := "each of the groups " + display.Clean(strings.Join(groups[:min(len(groups), shown)], ", "))
	if len(groups) > shown {
		text += fmt.Sprintf(" and %d more", len(groups)-shown)
	}
	return text
}
