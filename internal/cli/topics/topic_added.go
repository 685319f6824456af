package topics

import (
	"context"
	"maps"
	"slices"

	"holdfast/internal/ops/display"
	"holdfast/internal/ops/lag"
	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/position"
)

// warnUnprotected names the groups that may skip the first records of the partitions that are about to be added.
// `growing` holds the settings of each topic that grows.
func (a *App) warnUnprotected(ctx context.Context, growing map[string]plan.Settings) {
	if len(growing) == 0 {
		return
	}
	topics := slices.Sorted(maps.Keys(growing))
	all, unknown := lag.Source{Conn: a.Conn, Timeout: position.OffsetsMax}.FindUnprotected(ctx, topics)
	for _, topic := range topics {
		for _, warning := range lag.SkipWarnings(all, topic, growing[topic].Waiting().Groups) {
			a.Talk("warning: %s: %s", display.Clean(topic), warning)
		}
	}
	if unknown != nil {
		a.Talk("warning: not every group could be checked for whether it may skip the first records of the new partitions: %s",
			display.Clean(unknown.Error()))
	}
}
