package topics

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/command"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/platform/units"
)

// extraSettings returns the topic's own settings that the file lacks, divided into those that --prune removes and those
// that stay. The settings that tiering implies are described as defaults, and so are in neither.
func (o topicApply) extraSettings(w wantedTopic, configs []kadm.Config) (removed []string, stay map[string]string) {
	stay = map[string]string{}
	for _, c := range configs {
		if _, isDeclared := w.Configs[c.Key]; isDeclared || c.Source != kmsg.ConfigSourceDynamicTopicConfig {
			continue
		}
		if o.prune && !o.check && o.whyNotPruned(c.Key, c.MaybeValue()) == "" {
			removed = append(removed, c.Key)
		} else {
			stay[c.Key] = c.MaybeValue()
		}
	}
	slices.Sort(removed)
	return removed, stay
}

// whyNotPruned returns what the removal of a setting could do, if --prune leaves it for that reason, and otherwise "".
func (o topicApply) whyNotPruned(key, value string) string {
	switch {
	case key == config.ArchiveEnableKey && !isSameValue(key, value, "true"):
		return "back up records that were kept out of the archive"
	case key == minISRKey && o.capReplicas:
		return "lower it, which --cap-replicas never does"
	case strings.HasPrefix(key, "remote."), strings.HasPrefix(key, "local.retention."):
		return "move or delete tiered records"
	case strings.HasSuffix(key, ".throttled.replicas"):
		return "unthrottle a reassignment"
	}
	return ""
}

// noteUnprunable says why --prune leaves a setting that the files lack, and how to remove it.
func (a *App) noteUnprunable(topics []appliedTopic, o topicApply) {
	for _, t := range topics {
		for _, key := range slices.Sorted(maps.Keys(t.extra)) {
			if why := o.whyNotPruned(key, t.extra[key]); why != "" && (o.prune || o.check) {
				a.Talk("%s: --prune leaves %s, because its removal could %s. Add it to the file, or remove it with `%s`",
					t.name, key, why, commandHere(a, "topic alter", t.name).With("--delete", key))
			}
		}
	}
}

// isSameValue reports whether two texts mean the same value of a topic setting. The order of a list counts only in
// leader.racks.
func isSameValue(name, first, second string) bool {
	key, isKnown := config.TopicKey(name)
	x, errX := config.ParseValue(key.Type, first)
	y, errY := config.ParseValue(key.Type, second)
	if !isKnown || errX != nil || errY != nil {
		return first == second
	}
	switch key.Type {
	case config.Bool, config.Int, config.Short, config.Long, config.Double:
		return x.Bool == y.Bool && x.Int == y.Int && x.Double == y.Double
	case config.List:
		if name != config.LeaderRacksKey {
			slices.Sort(x.List)
			slices.Sort(y.List)
		}
		return slices.Equal(slices.Compact(x.List), slices.Compact(y.List))
	}
	return x.Text == y.Text
}

// delayedRemovals describes the settings of a topic that were removed, and that the brokers still apply.
func delayedRemovals(configs []kadm.Config) (list []string) {
	for _, c := range configs {
		if key, isRemoved := strings.CutPrefix(c.Key, policy.RemovedPrefix); isRemoved {
			if value := c.MaybeValue(); value != "" { // A removed cleanup.policy=compact is in force as an empty policy.
				key += "=" + value
			}
			list = append(list, display.Clean(key)+" was removed, but keeps its records until "+config.DeletedKeptForKey+" has passed")
		}
	}
	return list
}

// markHidden sets `unread` of the topics that seem to be missing, but that the user may not describe.
func (a *App) markHidden(ctx context.Context, topics []appliedTopic) error {
	q, byName := kmsg.NewPtrMetadataRequest(), map[string]*appliedTopic{}
	for i, t := range topics {
		if t.isNew {
			q.Topics, byName[t.name] = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &t.name}), &topics[i]
		}
	}
	if len(q.Topics) == 0 {
		return nil
	}
	answer, err := q.RequestWith(ctx, a.Client)
	if err != nil {
		return fmt.Errorf("ask whether the missing topics are only hidden from this user: %w", err)
	}
	for _, x := range answer.Topics {
		if t := byName[display.Deref(x.Topic)]; t != nil && x.ErrorCode == kerr.TopicAuthorizationFailed.Code {
			t.unread = kerr.TopicAuthorizationFailed
		}
	}
	return nil
}

// result returns a result with the given details, followed by the differences that the command leaves as they are.
func (t appliedTopic) result(word string, details []string) topicResult {
	details = slices.Concat(details, t.unmet)
	var extra []string
	for _, key := range slices.Sorted(maps.Keys(t.extra)) {
		extra = append(extra, display.Clean(key+"="+t.extra[key]))
	}
	if len(extra) > 0 {
		details = append(details, "not in the files: "+strings.Join(extra, ", "))
	}
	return topicResult{Topic: t.name, Result: word, Detail: strings.Join(details, "; "), Extra: t.extra}
}

// ownedTopic matches the names of the topics that Kafka Streams, Connect and MirrorMaker create for themselves, and the
// leading underscore with which other programs mark theirs.
var ownedTopic = regexp.MustCompile(`^_|-(changelog|repartition)$|(?i:-subscription-(registration|response).*-topic$)|` +
	`connect.*[-_.](configs?|offsets?|status|statuses)$|^mm2-.*\.internal$|\.checkpoints\.internal$`)

// undeclaredTopics returns the topics that the files lack, without those that an application or the broker owns.
func (a *App) undeclaredTopics(ctx context.Context, all kadm.TopicDetails, wanted []wantedTopic) []string {
	others := maps.Clone(all)
	for _, w := range wanted {
		delete(others, w.Topic)
	}
	maps.DeleteFunc(others, func(name string, t kadm.TopicDetail) bool { return t.IsInternal || ownedTopic.MatchString(name) })
	if len(others) == 0 {
		return nil
	}
	links, _ := a.mirrorLinks(ctx)
	return slices.DeleteFunc(others.Names(), func(name string) bool { return links[name] != "" })
}

func (a *App) noteUndeclared(names []string) {
	if len(names) == 0 {
		return
	}
	text := display.Clean(display.SomeNames(names))
	if len(names) > display.SomeShown {
		text += "; --check lists all"
	}
	a.Talk("%s not in the files: %s", units.PluralAs(len(names), "topic is", "topics are"), text)
}

// printDrift prints the result of --check. It asks the brokers to validate nothing, so a login that may only describe
// topics and their settings is enough.
func (a *App) printDrift(topics []appliedTopic, undeclared []string) error {
	var list []topicResult
	var firstErr error
	differs := false
	for _, t := range topics {
		var details []string
		if t.obstacle != nil {
			details = append(details, t.obstacle.Error())
		}
		for _, s := range t.steps {
			details = append(details, s.text)
		}
		r := t.result("differs", slices.Concat(details, t.delayed))
		switch {
		case t.unread != nil:
			r, firstErr = failed(t.name, t.unread, ""), display.CmpOr(firstErr, t.unread)
		case t.isNew:
			r.Result = "missing"
		case len(details)+len(t.unmet)+len(t.extra) == 0:
			r.Result = "unchanged"
		}
		differs = differs || r.Result != "unchanged"
		list = append(list, r)
	}
	for _, name := range undeclared {
		list = append(list, topicResult{Topic: name, Result: "undeclared"})
	}
	err := a.results(list, firstErr)
	if err == nil && differs {
		return command.Exit(command.ExitBad)
	}
	return err
}

// allowRemovals refuses the removals of --prune that would delete records, if a script has not confirmed them. On a
// terminal, allowLosses asks.
func (a *App) allowRemovals(topics []plan.TopicAlteration, o topicApply) error {
	var list []string
	for _, t := range topics {
		for _, c := range t.Configs {
			if c.Op == kadm.DeleteConfig && deletesRecords(t, c.Name) {
				list = append(list, fmt.Sprintf("%s of %s", c.Name, display.Clean(t.Topic)))
			}
		}
	}
	if len(list) > 0 && !o.dryRun && !o.yes && !a.Streams.InTTY {
		return failure.Usagef("nothing was changed, because removing %s would delete records\n"+
			"add the setting to the file, or use --yes to confirm its removal", display.SomeNames(list))
	}
	for _, t := range topics {
		a.noteDelays(t)
	}
	return nil
}

// noteDelays names the removals whose effect the brokers delay, because the topic then keeps fewer records. That does not
// depend on the records that it has now.
func (a *App) noteDelays(t plan.TopicAlteration) {
	for _, c := range t.Configs {
		keepsFewer := slices.ContainsFunc(t.Limits, func(l plan.Limit) bool { return l.Key == c.Name }) ||
			slices.Contains(t.Sooner, c.Name) || c.Name == plan.PolicyKey && t.Compaction != nil
		if c.Op == kadm.DeleteConfig && keepsFewer && policy.MayOutlastRemoval(c.Name) {
			a.Talk("%s: the brokers delay the effect of removing %s by %s, a day by default. To undo the removal: %s", t.Topic, c.Name,
				config.DeletedKeptForKey, commandHere(a, "topic alter", t.Topic).With("--set", c.Name+"="+t.Before.Values[c.Name]))
		}
	}
}

// deletesRecords reports whether the change of the setting `key` is one by which the topic may lose existing records.
func deletesRecords(t plan.TopicAlteration, key string) bool {
	expires := t.Expiry.Records > 0 || t.Expiry.Unknown != nil
	compacts := t.Compaction != nil && (t.Compaction.Go > 0 || t.Compaction.Unknown != nil)
	return expires && slices.ContainsFunc(t.Limits, func(l plan.Limit) bool { return l.Key == key }) ||
		compacts && key == plan.PolicyKey || slices.Contains(t.Sooner, key)
}
