package doctor

import (
	"context"
	"slices"

	"holdfast/internal/cluster/risk"
	"holdfast/internal/ops/lag"
	"holdfast/internal/ops/shares"
)

// addQueues adds share groups as readers that stand at their first unfinished record. It returns those that are not wholly known.
func (r *readers) addQueues(ctx context.Context, source lag.Source, names []string) (silent []string) {
	for piece := range source.Pieces(ctx, names) {
		for _, g := range piece {
			if lags, _ := g.Unanswered(); lags > 0 || g.Err != nil && !g.IsNotFound() {
				silent = append(silent, g.Group)
			}
			for _, p := range g.Offsets {
				if p.Lag > 0 {
					r.add(g.Group, p.Place, p.Committed)
				}
			}
		}
		r.addGivenUp(ctx, slices.DeleteFunc(piece, func(g lag.Group) bool { return g.LeastQueue.GivenUp == 0 }))
	}
	return silent
}

// addGivenUp adds the groups that still have no dead letter topic.
func (r *readers) addGivenUp(ctx context.Context, groups []lag.Group) {
	all := shares.SettingsOf(ctx, r.cl, lag.Names(groups)...)
	for _, g := range groups {
		settings := all[g.Group]
		if settings.Err != nil {
			r.unknown("share group %q has given records up, and whether it has a dead letter topic is not known: %v", g.Group, settings.Err)
		}
		if settings.Err != nil || settings.DeadLetterTopic != "" {
			continue
		}
		byTopic := map[string]int64{}
		for _, p := range g.Offsets {
			if p.Queue.IsKnown() {
				byTopic[p.Topic] += p.Queue.GivenUp
			}
		}
		for topic, records := range byTopic {
			if t := r.topics[topic]; t != nil {
				t.Queues = append(t.Queues, risk.Queue{Group: g.Group, GivenUp: records})
			}
		}
	}
}
