package doctor

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/config"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/lag"
)

// addMissed adds the offset ranges that groups have missed, for example because retention deleted them unread, as
// recorded by the group coordinators.
func (r *groupCollector) addMissed(ctx context.Context, source lag.Source) {
	names, err := source.WithMissed(ctx)
	if err != nil {
		r.unknown("not all groups that have missed records were listed: %v", err)
	}
	var silent []string
	for piece := range source.LagsInBatches(ctx, names) {
		for _, unknown := range source.FindMissed(ctx, piece) {
			silent = append(silent, unknown.Group)
		}
		for _, g := range piece {
			if g.Err != nil && !g.IsNotFound() {
				silent = append(silent, g.Group)
			}
			for _, m := range g.Missed {
				if t := r.topics[m.Topic]; t != nil {
					t.Missed = append(t.Missed, missedOf(&g, t, m))
				}
			}
		}
	}
	if len(silent) > 0 {
		r.unknown("what these groups have missed is not known: %s", healthcheck.ListNames(silent))
	}
}

func missedOf(g *lag.Group, t *risk.Topic, m lag.Missed) risk.Missed {
	use := healthcheck.GroupUse{IsAwaited: t.Waiting != nil && slices.Contains(t.Waiting.Groups, g.Group), HasResumed: m.HasResumed,
		HasMembers: slices.ContainsFunc(g.Offsets, func(p lag.PartitionLag) bool { return p.Topic == t.Name && p.Member != "" })}
	x := risk.Missed{Group: g.Group, Offsets: m.Offsets, MayHaveSkipped: len(m.Seeks()) > 0, MayBeAbandoned: !use.Warns()}
	for _, gap := range m.Gaps {
		if !slices.Contains(x.Causes, gap.Cause) {
			x.Causes = append(x.Causes, gap.Cause)
		}
	}
	return x
}

// groupRetentionOf extracts a topic's retention.groups settings, which make retention wait for consumer groups. It
// returns nil if the broker does not have those settings.
func groupRetentionOf(said kadm.ResourceConfig) *risk.GroupRetention {
	at := slices.IndexFunc(said.Configs, func(c kadm.Config) bool { return c.Key == config.GroupsKey })
	maxMs, hasMax := display.NumberOf(said, config.GroupsMaxKey)
	if at < 0 || !hasMax {
		return nil
	}
	names := config.ParseGroups(said.Configs[at].MaybeValue()).Names()
	return &risk.GroupRetention{Groups: names, Room: config.GroupsMax - len(names), MaxMs: maxMs}
}
