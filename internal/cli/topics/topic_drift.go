package topics

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/command"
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
		if o.prune && !o.check && o.mayPrune(c) {
			removed = append(removed, c.Key)
		} else {
			stay[c.Key] = c.MaybeValue()
		}
	}
	slices.Sort(removed)
	return removed, stay
}

// mayPrune reports whether --prune removes a setting. Removing the others could back up data that was kept out of the
// archive, move or delete tiered records, unthrottle a reassignment, or lower what --cap-replicas never lowers.
func (o topicApply) mayPrune(c kadm.Config) bool {
	switch c.Key {
	case config.ArchiveEnableKey:
		return strings.EqualFold(strings.TrimSpace(c.MaybeValue()), "true")
	case minISRKey:
		return !o.capReplicas
	}
	return !strings.HasPrefix(c.Key, "remote.") && !strings.HasPrefix(c.Key, "local.retention.") &&
		!strings.HasSuffix(c.Key, ".throttled.replicas")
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
		r := t.result("differs", details)
		switch {
		case t.unread != nil:
			r, firstErr = failed(t.name, t.unread, ""), display.CmpOr(firstErr, t.unread)
		case t.isNew:
			r.Result = "missing"
		case r.Detail == "":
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
	if len(list) == 0 || o.dryRun {
		return nil
	}
	if !o.yes && !a.Streams.InTTY {
		return failure.Usagef("nothing was changed, because removing %s would delete records\n"+
			"add the setting to the file, or use --yes to confirm its removal", display.SomeNames(list))
	}
	a.Talk("The brokers may delay the effect of a removal by topic.delete.retention.ms. " +
		"`holdfast cluster health` then shows how to undo it.")
	return nil
}

// deletesRecords reports whether the change of the setting `key` is one by which the topic may lose existing records.
func deletesRecords(t plan.TopicAlteration, key string) bool {
	expires := t.Expiry.Records > 0 || t.Expiry.Unknown != nil
	compacts := t.Compaction != nil && (t.Compaction.Go > 0 || t.Compaction.Unknown != nil)
	return expires && slices.ContainsFunc(t.Limits, func(l plan.Limit) bool { return l.Key == key }) ||
		compacts && key == plan.PolicyKey || slices.Contains(t.Sooner, key)
}
