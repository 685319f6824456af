package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/topics"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/health"
	"holdfast/internal/ops/plan"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// These limit how many topics are examined for data loss, because each takes several requests, and how many are
// named in the confirmation prompt, which must stay readable.
const (
	lossTopicsCounted = 200
	lossTopicsShown   = 10
)

// allowDefaults asks for confirmation if a change of broker configs would permanently delete records, for example
// by lowering the default retention. With --yes or without a terminal, it only prints a warning.
func (a *app) allowDefaults(ctx context.Context, adm *kadm.Client, changes []kadm.AlterConfig, brokers []int32, yes bool) error {
	changes = slices.DeleteFunc(slices.Clone(changes), func(c kadm.AlterConfig) bool {
		// An invalid value deletes nothing, because the brokers reject it.
		_, valid := config.PolicyValue(c.Name, display.Deref(c.Value))
		return c.Name != config.DeletionPausedKey && !valid && (c.Op != kadm.DeleteConfig || !config.IsPolicy(c.Name))
	})
	if len(changes) == 0 {
		return nil
	}
	for _, c := range changes {
		if len(brokers) > 0 && c.Op != kadm.DeleteConfig && config.IsPolicy(c.Name) {
			a.Talk("warning: %s", policy.PerBrokerWarning(c.Name))
		}
	}
	losses, err := a.defaultsLosses(ctx, adm, changes, brokers)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		return a.Allow(yes, fmt.Sprintf("This may permanently delete records on %s, which cannot be counted: %v.", a.Target, err))
	case len(losses) == 0:
		return nil
	}
	if more := len(losses) - lossTopicsShown; more > 0 {
		losses = append(losses[:lossTopicsShown], "records of "+units.Plural(more, "more topic"))
	}
	return a.Allow(yes, fmt.Sprintf("This permanently deletes %s on %s.", strings.Join(losses, "; "), a.Target))
}

// defaultsLosses warns about each default that the changes lower. It returns, for each affected topic, a
// description of the records that would be deleted at once.
func (a *app) defaultsLosses(ctx context.Context, adm *kadm.Client, changes []kadm.AlterConfig, brokers []int32) ([]string, error) {
	levels, err := a.featureLevels(ctx, adm)
	if err != nil {
		return nil, err
	}
	seen, err := health.FetchDefaults(ctx, a.Conn, adm, levels.finalized > 0)
	if err != nil {
		return nil, err
	}
	for _, id := range brokers {
		if !slices.ContainsFunc(seen.Hosts, func(h policy.BrokerValues) bool { return h.ID == kafka.BrokerID(id) }) {
			return nil, fmt.Errorf("broker %d does not tell its settings", id)
		}
	}
	x := seen.Change(changes, brokers)
	if len(x.Lowered) == 0 && !x.Resumes {
		return nil, nil
	}
	for _, key := range slices.Sorted(maps.Keys(x.Lowered)) {
		a.Talk("warning: %s goes from %s to %s in every topic that has no value of its own", key,
			policy.Text(key, x.Lowered[key].From), policy.Text(key, x.Lowered[key].To))
	}
	topics, err := adm.ListTopics(ctx)
	if err != nil || len(topics) == 0 {
		return nil, err
	}
	configs, err := adm.DescribeTopicConfigs(ctx, topics.Names()...)
	if err != nil {
		return nil, err
	}
	return a.topicLosses(ctx, adm, x, configs), nil
}

func (a *app) topicLosses(ctx context.Context, adm *kadm.Client, x health.DefaultsChange, all kadm.ResourceConfigs) (losses []string) {
	counted := 0
	expiries := map[int]*plan.Expiry{} // The key is an index in `losses`, which holds the topic's name until the groups are known.
	for _, t := range all {
		before, changes := x.Of(t.Configs)
		compacts, expires := before.BecomesCompacted(changes) || before.CompactsSooner(changes), len(before.Losses(changes)) > 0
		if t.Err == nil && !compacts && !expires {
			continue
		}
		if counted++; t.Err != nil || counted > lossTopicsCounted {
			losses = append(losses, fmt.Sprintf("an unknown number of records of %s", display.Clean(t.Name)))
			continue
		}
		if expires {
			c := plan.Change{Topic: t.Name, Before: before, Configs: changes}
			if e := plan.Expire(ctx, a.Client, c, a.Streams.Clock.Now()); e.Records > 0 || e.Unknown != nil {
				expiries[len(losses)] = &e
				losses = append(losses, t.Name)
				continue
			}
		}
		if compacts {
			if loss := a.CompactionLoss(ctx, t.Name, before.MinLagAfter(changes)); loss != "" {
				losses = append(losses, loss)
			}
		}
	}
	plan.AddUnread(ctx, a.Client, slices.Collect(maps.Values(expiries))...)
	for i, e := range expiries {
		losses[i] = topics.ExpiryText(losses[i], *e)
	}
	return losses
}
