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
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/position"
)

type TopicAlter struct {
	Set, Del, add, sub []string
	partitions         int
	replicas           int
	dryRun             bool
	yes                bool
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
			return a.AskAfter(cmd, func(ctx context.Context, adm *kadm.Client) error { return a.alterTopics(ctx, adm, args, o, changes) })
		})}
	f := cmd.Flags()
	setFlag(a, cmd, &o.Set)
	f.StringArrayVarP(&o.Del, "delete", "d", nil, "remove KEY, so that the broker's default applies again; may be repeated")
	f.StringArrayVar(&o.add, "append", nil, "add VALUE to a list: KEY=VALUE")
	f.StringArrayVar(&o.sub, "subtract", nil, "remove VALUE from a list: KEY=VALUE")
	f.IntVarP(&o.partitions, "partitions", "p", 0, "new number of partitions; it can only grow")
	f.IntVarP(&o.replicas, "replicas", "r", 0, "new number of replicas; copying takes a while")
	f.BoolVar(&o.dryRun, "dry-run", false, "let the broker check the request, but change nothing")
	f.BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation, even if the change deletes existing records")
	for _, f := range []string{"append", "subtract"} {
		a.CompleteFlag(cmd, f, completeSettings)
	}
	a.CompleteFlag(cmd, "delete", completeSettingNames)
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (o TopicAlter) Changes() ([]kadm.AlterConfig, error) {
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

// alterAlso adds a change. Of those of one setting the last one counts, as in a file, but
// what is put on a list or taken off it adds up.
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

func (a *App) alterTopics(ctx context.Context, adm *kadm.Client, names []string, o TopicAlter, changes []kadm.AlterConfig) error {
	settings, _ := settingFlags(o.Set) // checked before
	a.warnCosts(settings)
	a.warnUnknownRacks(ctx, settings)
	done := "altered"
	alter, grow := adm.AlterTopicConfigs, adm.UpdatePartitions
	if o.dryRun {
		alter, grow, done = adm.ValidateAlterTopicConfigs, adm.ValidateUpdatePartitions, "would-alter"
	}
	before, had, err := settingsBefore(ctx, adm, names, o)
	if err != nil {
		return err
	}
	same, growing := map[string]plan.Change{}, map[string]plan.Settings{}
	for _, name := range names {
		same[name] = plan.Change{Topic: name, Before: before[name], Configs: changes}
		if o.partitions > len(had[name].Partitions) {
			a.warnMovedKeys(name, before[name], changes)
			growing[name] = before[name]
		}
	}
	a.warnUnprotected(ctx, growing)
	if err := a.allowLosses(ctx, same, o.yes || o.dryRun); err != nil {
		return err
	}
	errs := map[string]topicResult{}
	var firstErr error
	if len(changes) > 0 {
		resp, err := alter(ctx, changes, names...)
		if err != nil {
			return err
		}
		for _, r := range resp {
			if r.Err != nil {
				errs[r.Name] = failed(r.Name, r.Err, r.ErrMessage)
				firstErr = display.CmpOr(firstErr, r.Err)
			}
		}
	}
	if o.partitions != 0 && firstErr == nil {
		resp, err := grow(ctx, o.partitions, names...)
		if err != nil {
			return err
		}
		for _, r := range resp.Sorted() {
			warnOfGrown(a, r)
			if r.Err != nil {
				errs[r.Topic] = failed(r.Topic, r.Err, r.ErrMessage)
				firstErr = display.CmpOr(firstErr, r.Err)
			}
		}
	}
	var list []topicResult
	for _, name := range names {
		r, bad := errs[name]
		if !bad {
			r = topicResult{Topic: name, Result: done, Detail: changeText(before[name], changes, len(had[name].Partitions), o.partitions)}
		}
		list = append(list, r)
	}
	return a.resultsHere(list, firstErr)
}

// settingsBefore asks what the topics have before they are altered: their partitions only if those change.
func settingsBefore(ctx context.Context, adm *kadm.Client, names []string, o TopicAlter) (
	map[string]plan.Settings, kadm.TopicDetails, error) {
	all, err := plan.SettingsOf(ctx, adm, names...)
	if err != nil || o.partitions == 0 {
		return all, nil, err
	}
	details, err := adm.ListTopicsWithInternal(ctx, names...)
	return all, details, err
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
	var more int
	cmd := &cobra.Command{Use: "add-partitions NAME...", Short: "Add partitions to topics", Args: command.ArgRange(1, command.Unlimited),
		ValidArgsFunction: a.CompleteTopics,
		Long: "Afterwards, new records may go to another partition than older ones with the same key, and be read\n" +
			"before them.\n\n" +
			"A consumer group that has committed in the topic begins at the start of the new partitions. The\n" +
			"command warns of the groups for which auto.offset.reset decides instead.",
		Example: "  holdfast topic add-partitions orders -n 3        three more\n  holdfast topic add-partitions orders -n 3 --dry-run",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			if more < 1 {
				return failure.Usagef("-n %d: expected the number of partitions to add", more)
			}
			return a.Ask(cmd, func(ctx context.Context, adm *kadm.Client) error { return a.addPartitions(ctx, adm, args, more, o) })
		})}
	cmd.Flags().IntVarP(&more, "num", "n", 0, "how many partitions to add")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "let the broker check the request, but change nothing")
	_ = cmd.MarkFlagRequired("num")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (a *App) addPartitions(ctx context.Context, adm *kadm.Client, names []string, more int, o TopicAlter) error {
	details, err := adm.ListTopicsWithInternal(ctx, names...)
	if err != nil {
		return err
	}
	settings, _ := plan.SettingsOf(ctx, adm, names...) // only for a warning
	growing := map[string]plan.Settings{}
	for _, name := range names {
		a.warnMovedKeys(name, settings[name], nil)
		growing[name] = settings[name]
	}
	a.warnUnprotected(ctx, growing)
	grow := adm.CreatePartitions
	done := "altered"
	if o.dryRun {
		grow, done = adm.ValidateCreatePartitions, "would-alter"
	}
	resp, err := grow(ctx, more, names...)
	if err != nil {
		return err
	}
	var list []topicResult
	var firstErr error
	for _, name := range names {
		if r := resp[name]; r.Err != nil {
			list = append(list, failed(name, r.Err, r.ErrMessage))
			firstErr = display.CmpOr(firstErr, r.Err)
			continue
		}
		had := len(details[name].Partitions)
		list = append(list, topicResult{Topic: name, Result: done, Detail: fmt.Sprintf("partitions: %d -> %d", had, had+more)})
	}
	return a.resultsHere(list, firstErr)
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
			return a.AskAfter(cmd, func(ctx context.Context, adm *kadm.Client) error { return a.trimTopic(ctx, adm, args[0], o) })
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
	q := plan.TrimRequest{Topic: topic, Partitions: o.partitions}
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

func (a *App) trimTopic(ctx context.Context, adm *kadm.Client, topic string, o topicTrim) error {
	q, err := a.trimRequest(topic, o)
	if err != nil {
		return err
	}
	t, err := plan.TrimTopic(ctx, adm, q)
	if err != nil {
		return err
	}
	var list []topicResult
	for _, s := range t.Steps {
		if s.StopsAtTransaction {
			a.Talk("partition %d keeps offsets %d and later: an open transaction begins there (`holdfast txn list`)", s.Partition, s.Target)
		}
		r := topicResult{Topic: topic, Partition: &s.Partition, Result: "would-trim",
			Detail: fmt.Sprintf("offsets %d to %d, %s %d records", s.Start, s.Target, about(t.AtMost), s.Records())}
		if s.Records() == 0 {
			r.Result, r.Detail = "nothing-to-do", fmt.Sprintf("already starts at %d", s.Start)
		}
		list = append(list, r)
	}
	if err := a.allowUnreadTrim(t, o); err != nil {
		return err
	}
	offsets := t.Offsets()
	if o.dryRun || len(offsets) == 0 {
		return a.resultsHere(list, nil)
	}
	question := fmt.Sprintf("Deleting %s %d record(s) of %s on %s cannot be undone.", about(t.AtMost), t.Records, topic, a.Target)
	if err := a.Confirm(o.yes || t.Records == 0, question); err != nil {
		return err
	}
	resp, err := a.deleteRecords(ctx, adm, topic, offsets, o.force)
	if err != nil {
		return err
	}
	var firstErr error
	for i, r := range list {
		switch done := resp[topic][*r.Partition]; {
		case done.Err != nil:
			list[i], firstErr = failed(topic, done.Err, plan.WhyNotTrimmed(done.Err, t.Waiting.Groups)), display.CmpOr(firstErr, done.Err)
			list[i].Partition = r.Partition
		case r.Result == "would-trim":
			list[i].Result, list[i].Detail = "trimmed", fmt.Sprintf("begins at %d", done.LowWatermark)
		}
	}
	return a.resultsHere(list, firstErr)
}

const topicTrimLong = `Every record before -o is deleted (DeleteRecords). -o is an offset, end for all current records, or
@TIME for the first record at or after that time. TIME is RFC 3339, a date, milliseconds since 1970,
or a duration before now such as @-24h.

A partition is never trimmed beyond the start of an open transaction: end and @TIME stop
there. A transaction that has ended may be cut in two, and readers then get its later part.

A trim never deletes records that a group in the topic's retention.groups has not committed. --force
does, and works while the group's coordinator or the controller is down.`
