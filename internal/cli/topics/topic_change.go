package topics

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/config"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/position"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

type TopicAlter struct {
	Set, Del, add, sub []string
	partitions         int
	morePartitions     int
	replicas           int
	dryRun             bool
	yes                bool
	keepRecords        bool
}

func (a *App) topicAlterCommand() *cobra.Command {
	var o TopicAlter
	cmd := &cobra.Command{Use: "alter NAME...", Aliases: []string{"alter-config"},
		Short: "Change the settings, partition count or replication factor of topics",
		Args:  command.ArgRange(1, command.Unlimited), ValidArgsFunction: a.CompleteTopics,
		Example: "  holdfast topic alter orders --set retention.ms=7d --set retention.bytes=1GiB\n" +
			"  holdfast topic alter orders --delete retention.ms\n  holdfast topic alter orders -p 12 --dry-run\n" +
			"  holdfast topic alter orders --replicas 3       copy it to more brokers",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("replicas") {
				if o.replicas < 1 || len(o.Set)+len(o.Del)+len(o.add)+len(o.sub)+o.partitions > 0 {
					return failure.Usagef("--replicas: expected 1 or more, without other changes in the same command")
				}
				return a.Ask(cmd, func(ctx context.Context, adm *kadm.Client) error { return a.alterReplicas(ctx, adm, args, o) })
			}
			changes, err := o.Changes()
			if err != nil {
				return err
			}
			return a.AskAfter(cmd, func(ctx context.Context, _ *kadm.Client) error { return a.alterTopics(ctx, args, o, changes) })
		})}
	f := cmd.Flags()
	setFlag(a, cmd, &o.Set)
	f.StringArrayVarP(&o.Del, "delete", "d", nil, "remove KEY, so that the broker's default applies again; may be repeated")
	f.StringArrayVar(&o.add, "append", nil, "add VALUE to a list: KEY=VALUE")
	f.StringArrayVar(&o.sub, "subtract", nil, "remove VALUE from a list: KEY=VALUE")
	f.IntVarP(&o.partitions, "partitions", "p", 0, "new number of partitions; it can only grow")
	f.IntVarP(&o.replicas, "replicas", "r", 0, "new number of replicas; copying takes a while")
	f.BoolVar(&o.dryRun, "dry-run", false, "let the broker check the request, but change nothing")
	f.BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation, even if the change deletes records or stops a streams group")
	for _, f := range []string{"append", "subtract"} {
		a.CompleteFlag(cmd, f, completeSettings)
	}
	a.CompleteFlag(cmd, "delete", completeSettingNames)
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (o TopicAlter) Changes() ([]kadm.AlterConfig, error) {
	if _, err := settingFlags(o.Set); err != nil { // Only the whole list shows a key that is set twice.
		return nil, err
	}
	var changes []kadm.AlterConfig
	for _, group := range []struct {
		op   kadm.IncrementalOp
		list []string
	}{{kadm.SetConfig, o.Set}, {kadm.AppendConfig, o.add}, {kadm.SubtractConfig, o.sub}} {
		for _, item := range group.list {
			settings, err := settingFlags([]string{item})
			if err != nil {
				return nil, err
			}
			for name, value := range settings {
				changes = alterAlso(changes, kadm.AlterConfig{Op: group.op, Name: name, Value: value})
			}
		}
	}
	for _, name := range o.Del {
		if key, _, hasValue := strings.Cut(name, "="); hasValue {
			return nil, failure.Usagef("--delete %s: expected only %s; to remove one value from a list, use --subtract", name, key)
		}
		changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name})
	}
	sort.SliceStable(changes, func(i, j int) bool { return changes[i].Name < changes[j].Name })
	if len(changes) == 0 && o.partitions == 0 {
		return nil, failure.Usagef("nothing to change: use --set KEY=VALUE, --delete KEY, -p PARTITIONS or -r REPLICAS")
	}
	return changes, nil
}

// alterAlso adds a change. A repeated --set counts once, and what is put on a list or taken off it adds up.
func alterAlso(changes []kadm.AlterConfig, c kadm.AlterConfig) []kadm.AlterConfig {
	at := slices.IndexFunc(changes, func(x kadm.AlterConfig) bool { return x.Name == c.Name && x.Op == c.Op })
	if at < 0 {
		return append(changes, c)
	}
	if c.Op != kadm.SetConfig {
		all := *changes[at].Value + "," + *c.Value
		c.Value = &all
	}
	changes[at] = c
	return changes
}

// alterTopics changes settings, and then adds partitions. It changes nothing if the plan of one topic is refused.
func (a *App) alterTopics(ctx context.Context, names []string, o TopicAlter, changes []kadm.AlterConfig) (err error) {
	var settings plan.Alteration
	if len(changes) > 0 {
		if settings, err = plan.AlterTopics(ctx, a.Conn, plan.AlterationRequest{Topics: names, Configs: changes}); err != nil {
			return err
		}
	}
	var growth plan.Growth
	if o.partitions != 0 || o.morePartitions > 0 {
		q := plan.GrowthRequest{Topics: names, Total: o.partitions, Add: o.morePartitions, Pending: changes}
		if growth, err = plan.GrowTopics(ctx, a.Conn, q); err != nil {
			return err
		}
	}
	refuseUnknownDeletions(settings.Topics)
	if plan.FirstError(settings.Topics, plan.FirstError(growth.Topics, nil)) != nil {
		if len(settings.Topics)+len(growth.Topics) > 1 {
			defer a.Talk(nothingChanged)
		}
		return a.printAltered(names, settings.Topics, growth.Topics, "would-alter")
	}
	a.warner().growth(growth)
	if err := a.allowLosses(settings.Topics, o); err != nil {
		return err
	}
	if err := a.confirmGrowth(growth.StoppedGroups(), o.yes || o.dryRun); err != nil {
		return err
	}
	altered, grown, done := settings.Topics, growth.Topics, "would-alter"
	if !o.dryRun {
		settings.Unconfirmed = !o.yes && !a.Streams.InTTY && !slices.Equal(o.Del, []string{config.ArchiveEnableKey})
		if settings.Unconfirmed && slices.Contains(o.Del, config.ArchiveEnableKey) { // The brokers would keep it.
			return failure.Usagef("removing %s together with other settings needs --yes; nothing was changed", config.ArchiveEnableKey)
		}
		if settings.Unconfirmed && len(o.Del) > 0 && slices.ContainsFunc(altered, plan.TopicAlteration.IsDestructive) {
			a.Talk("Without --yes, the brokers may delay that deletion by topic.delete.retention.ms. " +
				"`holdfast cluster health` then shows how to undo the change.")
		}
		if altered, err = settings.Apply(ctx); err != nil {
			return err
		}
		done = "altered"
	}
	if plan.FirstError(altered, nil) != nil {
		grown = nil
	} else if !o.dryRun {
		if grown, err = growth.Apply(ctx); err != nil {
			return err
		}
	}
	return a.printAltered(names, altered, grown, done)
}

// refuseUnknownDeletions refuses the removal of a setting that does not exist, which brokers accept and ignore.
func refuseUnknownDeletions(topics []plan.TopicAlteration) {
	for i, t := range topics {
		for _, c := range t.Configs {
			_, isKnown := config.TopicKey(c.Name)
			_, isListed := t.Before.Values[c.Name]
			if c.Op == kadm.DeleteConfig && !isKnown && !isListed && len(t.Before.Values) > 0 {
				topics[i].Refusal = cmp.Or(topics[i].Refusal, fmt.Errorf("--delete %s: there is no such setting", display.Clean(c.Name)))
			}
		}
	}
}

// printAltered prints a result for each name. `altered` and `grown` are each empty, or in the order of the names.
func (a *App) printAltered(names []string, altered []plan.TopicAlteration, grown []plan.TopicGrowth, done string) error {
	var list []topicResult
	var firstErr error
	for i, name := range names {
		var s plan.TopicAlteration
		var g plan.TopicGrowth
		if len(altered) > 0 {
			s = altered[i]
		}
		if len(grown) > 0 {
			g = grown[i]
		}
		a.warner().fromBrokers(name, g.Warning)
		r := topicResult{Topic: name, Result: done, Detail: changeText(s.Before, s.Configs, g.Now, g.Total)}
		if err := cmp.Or(s.Refusal, g.Refusal); err != nil {
			r, firstErr = failed(name, err, ""), cmp.Or(firstErr, err)
		}
		list = append(list, r)
	}
	return a.resultsHere(list, firstErr)
}

// changeText says what is altered: old -> new.
func changeText(s plan.Settings, changes []kadm.AlterConfig, had, partitions int) string {
	var list []string
	for _, c := range changes {
		old, ok := s.Values[c.Name]
		if !ok {
			old = "unset"
		}
		value := ""
		if c.Value != nil {
			value = display.Clean(*c.Value)
		}
		old, value = cmp.Or(old, "empty"), cmp.Or(value, "empty")
		switch c.Op {
		case kadm.DeleteConfig:
			if !ok && len(s.Values) > 0 {
				list = append(list, c.Name+": there is no such setting")
				continue
			}
			list = append(list, fmt.Sprintf("%s: %s -> the broker's default", c.Name, display.Clean(old)))
		case kadm.AppendConfig:
			list = append(list, fmt.Sprintf("%s: %s, and %s", c.Name, display.Clean(old), value))
		case kadm.SubtractConfig:
			list = append(list, fmt.Sprintf("%s: %s, without %s", c.Name, display.Clean(old), value))
		default:
			if s.IsRemoved(c.Name) {
				old = "removed"
			}
			list = append(list, fmt.Sprintf("%s: %s -> %s", c.Name, display.Clean(old), value))
		}
	}
	if partitions > 0 {
		list = append(list, fmt.Sprintf("partitions: %d -> %d", had, partitions))
	}
	return strings.Join(list, "; ")
}

func (a *App) topicAddPartitionsCommand() *cobra.Command {
	var o TopicAlter
	cmd := &cobra.Command{Use: "add-partitions NAME...", Short: "Add partitions to topics", Args: command.ArgRange(1, command.Unlimited),
		ValidArgsFunction: a.CompleteTopics,
		Long: "Afterwards, new records may go to another partition than older ones with the same key, and be read\n" +
			"before them.\n\n" +
			"A consumer group that has committed in the topic begins at the start of the new partitions. The\n" +
			"command warns of the groups for which auto.offset.reset decides instead.",
		Example: "  holdfast topic add-partitions orders -n 3        three more\n  holdfast topic add-partitions orders -n 3 --dry-run",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			if o.morePartitions < 1 {
				return failure.Usagef("-n %d: expected the number of partitions to add", o.morePartitions)
			}
			return a.AskAfter(cmd, func(ctx context.Context, _ *kadm.Client) error { return a.alterTopics(ctx, args, o, nil) })
		})}
	cmd.Flags().IntVarP(&o.morePartitions, "num", "n", 0, "how many partitions to add")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "let the broker check the request, but change nothing")
	cmd.Flags().BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation, even if the partitions stop a streams group")
	_ = cmd.MarkFlagRequired("num")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

type topicTrim struct {
	to         string
	partitions []int32
	yes        bool
	dryRun     bool
	force      bool
}

func (a *App) topicTrimCommand() *cobra.Command {
	var o topicTrim
	cmd := &cobra.Command{Use: "trim NAME", Aliases: []string{"trim-prefix"}, Short: "Delete the oldest records of a topic permanently",
		Args: command.ArgRange(1, 1), ValidArgsFunction: a.CompleteTopics,
		Long:    topicTrimLong,
		Example: "  holdfast topic trim orders -o 1000 -p 0 --dry-run\n  holdfast topic trim orders -o @2026-01-31 --yes\n  holdfast topic trim orders -o end --yes",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			return a.AskAfter(cmd, func(ctx context.Context, _ *kadm.Client) error { return a.trimTopic(ctx, args[0], o) })
		})}
	f := cmd.Flags()
	f.StringVarP(&o.to, "offset", "o", "", "the first offset to keep: N, end or @TIME")
	f.Int32SliceVarP(&o.partitions, "partitions", "p", nil, "only these partitions")
	f.BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation")
	f.BoolVar(&o.dryRun, "dry-run", false, "show what would be lost, but delete nothing")
	f.BoolVar(&o.force, "force", false, "also delete what the groups of retention.groups have not committed; needs ALTER on the cluster")
	_ = cmd.MarkFlagRequired("offset")
	a.CompleteFlag(cmd, "offset", cobra.FixedCompletions([]string{"end", "@-1h", "@-24h"}, cobra.ShellCompDirectiveNoFileComp))
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

// trimRequest converts the flags to a request for the topic.
func (a *App) trimRequest(topic string, o topicTrim) (plan.TrimRequest, error) {
	q := plan.TrimRequest{Topic: topic, Partitions: o.partitions, Force: o.force}
	switch {
	case o.to == "end":
	case strings.HasPrefix(o.to, "@"):
		at, err := position.ParseTarget(o.to, a.Streams.Clock.Now())
		if err != nil {
			return q, failure.Usagef("-o %s: %v", o.to, err)
		}
		a.Talk("the first record to keep is the first at or after %s", at.Date())
		q.Time = new(at.Time())
	default:
		n, err := strconv.ParseUint(o.to, 10, 63)
		if err != nil {
			return q, failure.Usagef("-o %s: expected an offset, end or @TIME", o.to)
		}
		q.Offset = new(int64(n))
	}
	return q, nil
}

func (a *App) trimTopic(ctx context.Context, topic string, o topicTrim) error {
	q, err := a.trimRequest(topic, o)
	if err != nil {
		return err
	}
	t, err := plan.TrimTopic(ctx, a.Conn, q)
	if err := cmp.Or(err, t.Denied); err != nil {
		return err
	}
	var list []topicResult
	starts := map[kafka.PartitionIndex]kafka.Offset{}
	for _, s := range t.Steps {
		starts[kafka.PartitionIndex(s.Partition)] = kafka.Offset(max(s.Start, s.Target))
		if s.StopsAtTransaction {
			a.Talk("partition %d keeps offsets %d and later: an open transaction begins there (`holdfast txn list`)", s.Partition, s.Target)
		}
		r := topicResult{Topic: topic, Partition: &s.Partition, Result: "would-trim",
			Detail: fmt.Sprintf("offsets %d to %d, %s %s", s.Start, s.Target, about(t.AtMost), units.Plural(s.Records(), "record"))}
		if s.Records() == 0 {
			r.Result, r.Detail = "nothing-to-do", fmt.Sprintf("already starts at %d", s.Start)
		}
		list = append(list, r)
	}
	if t.Refusal != nil && !o.dryRun {
		return t.Refusal
	}
	a.warner().trim(t, o.force)
	if o.dryRun || t.IsEmpty() {
		a.noteSplitChunks(ctx, topic, starts)
		return a.resultsHere(list, nil)
	}
	question := fmt.Sprintf("Deleting %s %s of %s on %s cannot be undone.",
		about(t.AtMost), units.Plural(t.Records, "record"), topic, a.Target)
	if err := a.Confirm(o.yes || t.Records == 0, question); err != nil {
		return err
	}
	results, err := t.Apply(ctx)
	if err != nil {
		return err
	}
	for i, r := range results {
		switch {
		case r.Err != nil:
			list[i] = failed(topic, r.Err, "")
			list[i].Partition = &r.Partition
			delete(starts, kafka.PartitionIndex(r.Partition))
		case r.Records() > 0:
			list[i].Result, list[i].Detail = "trimmed", fmt.Sprintf("begins at %d", r.LogStart)
		}
	}
	a.noteSplitChunks(ctx, topic, starts)
	return a.resultsHere(list, plan.FirstError(results, nil))
}

const topicTrimLong = `Every record before -o is deleted (DeleteRecords). -o is an offset, end for all current records, or
@TIME for the first record at or after that time. TIME is RFC 3339, a date, milliseconds since 1970,
or a duration before now such as @-24h.

A partition is never trimmed beyond the start of an open transaction: end and @TIME stop
there. A transaction that has ended may be cut in two, and readers then get its later part.

A trim never deletes records that a group in the topic's retention.groups has not committed. --force
does, and works while the group's coordinator or the controller is down.

Restore points keep trimmed records until they expire. A stored object that also has a later record
stays in new restore points too; the command says which trimmed offsets it has.`
