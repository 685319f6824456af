package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/plan"
	"holdfast/internal/cli/topics"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// Counting takes a few requests for each topic, and a question has to stay readable.
const (
	lossTopicsCounted = 200
	lossTopicsShown   = 10
)

// lowered is a default of a topic setting that keeps less after a change.
type lowered struct{ from, to string }

// defaultsChange is what a change of dynamic settings means for the topics that follow the defaults.
type defaultsChange struct {
	lowered map[string]lowered // by the name of the topic setting
	resumes bool               // it ends a pause of deletion
}

// withChanges returns settings after the changes.
func withChanges(settings map[string]string, changes []kadm.AlterConfig) map[string]string {
	after := map[string]string{}
	maps.Copy(after, settings)
	for _, c := range changes {
		if c.Op == kadm.DeleteConfig {
			delete(after, c.Name)
		} else {
			after[c.Name] = command.Deref(c.Value)
		}
	}
	return after
}

// change works out what the changes do, to the cluster's settings or to those of some brokers.
func (s defaultsSeen) change(changes []kadm.AlterConfig, brokers []int32) defaultsChange {
	x, after := defaultsChange{lowered: map[string]lowered{}}, s.Defaults
	if len(brokers) == 0 {
		after.Cluster = config.PolicyIn(withChanges(s.Cluster, changes))
		x.resumes = s.paused && !policy.Pauses(withChanges(map[string]string{config.DeletionPausedKey: "true"}, changes))
	}
	for _, h := range s.Hosts {
		if slices.Contains(brokers, int32(h.ID)) {
			after = after.WithDynamic(h.ID, withChanges(h.Dynamic, changes))
		}
	}
	if after.Stored != nil && len(brokers) > 0 {
		after = after.Settled("")
	}
	for _, key := range policy.Weakened(s.Defaults, after) {
		if !slices.ContainsFunc(changes, func(c kadm.AlterConfig) bool { return c.Name == key }) {
			continue // it only seems so, for a broker that is down
		}
		name := config.TopicKeyOf(key)
		if name == "" {
			continue // offsets.retention.minutes, which the brokers take only from their files
		}
		for i, h := range after.Hosts { // until defaults are stored, the broker that keeps least may lead
			l := lowered{s.UsedBy(s.Hosts[i], key), after.UsedBy(h, key)}
			least, found := x.lowered[name]
			if policy.Safer(key, l.from, l.to) != l.to && (!found || policy.Safer(key, l.to, least.to) == least.to) {
				x.lowered[name] = l
			}
		}
	}
	return x
}

// of is the change as if it were made to one topic.
func (x defaultsChange) of(configs []kadm.Config) (before plan.Settings, changes []kadm.AlterConfig) {
	before = plan.SettingsFrom(configs)
	for _, c := range configs {
		l, is := x.lowered[c.Key]
		if !is || c.Source == kmsg.ConfigSourceDynamicTopicConfig {
			l, is = lowered{to: command.Deref(c.Value)}, x.resumes
		}
		if x.resumes { // a pause is like having no limits and no policy
			l.from = map[string]string{"retention.ms": "-1", "retention.bytes": "-1"}[c.Key]
			is = l.from != "" || c.Key == "cleanup.policy"
		}
		if is {
			before.Values[c.Key] = l.from
			changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: c.Key, Value: &l.to})
		}
	}
	return before, changes
}

// allowDefaults is allowLosses for a change of the settings of brokers.
func (a *app) allowDefaults(ctx context.Context, adm *kadm.Client, changes []kadm.AlterConfig, brokers []int32, yes bool) error {
	changes = slices.DeleteFunc(slices.Clone(changes), func(c kadm.AlterConfig) bool {
		_, valid := config.PolicyValue(c.Name, command.Deref(c.Value)) // otherwise the brokers refuse it
		return c.Name != config.DeletionPausedKey && !valid && (c.Op != kadm.DeleteConfig || !config.IsPolicy(c.Name))
	})
	if len(changes) == 0 {
		return nil
	}
	for _, c := range changes {
		if len(brokers) > 0 && c.Op != kadm.DeleteConfig && config.IsPolicy(c.Name) {
			a.Talk("warning: %s", policy.OfOneBroker(c.Name))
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
		losses = append(losses[:lossTopicsShown], fmt.Sprintf("records of %d more topic(s)", more))
	}
	return a.Allow(yes, fmt.Sprintf("This permanently deletes %s on %s.", strings.Join(losses, "; "), a.Target))
}

// defaultsLosses warns of each default that keeps less, and says for each topic what goes of it now.
func (a *app) defaultsLosses(ctx context.Context, adm *kadm.Client, changes []kadm.AlterConfig, brokers []int32) ([]string, error) {
	levels, err := a.featureLevels(ctx, adm)
	if err != nil {
		return nil, err
	}
	seen, err := a.askDefaults(ctx, adm, levels.inForce)
	if err != nil {
		return nil, err
	}
	for _, id := range brokers {
		if !slices.ContainsFunc(seen.Hosts, func(h policy.Host) bool { return h.ID == kafka.BrokerID(id) }) {
			return nil, fmt.Errorf("broker %d does not tell its settings", id)
		}
	}
	x := seen.change(changes, brokers)
	if len(x.lowered) == 0 && !x.resumes {
		return nil, nil
	}
	for _, key := range slices.Sorted(maps.Keys(x.lowered)) {
		a.Talk("warning: %s goes from %s to %s in every topic that has no value of its own", key,
			policy.Text(key, x.lowered[key].from), policy.Text(key, x.lowered[key].to))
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

func (a *app) topicLosses(ctx context.Context, adm *kadm.Client, x defaultsChange, all kadm.ResourceConfigs) (losses []string) {
	counted := 0
	for _, t := range all {
		before, changes := x.of(t.Configs)
		compacts, expires := before.BecomesCompacted(changes), len(before.Losses(changes)) > 0
		if t.Err == nil && !compacts && !expires {
			continue
		}
		if counted++; t.Err != nil || counted > lossTopicsCounted {
			losses = append(losses, fmt.Sprintf("perhaps records of %s, which were not counted", command.Clean(t.Name)))
			continue
		}
		if expires {
			c := plan.Change{Topic: t.Name, Before: before, Configs: changes}
			if e := plan.Expire(ctx, adm, c, a.Streams.Clock.Now()); e.Records > 0 || e.Unknown != nil {
				losses = append(losses, topics.ExpiryText(t.Name, e))
				continue
			}
		}
		if compacts {
			if loss := a.CompactionLoss(ctx, t.Name); loss != "" {
				losses = append(losses, loss)
			}
		}
	}
	return losses
}
