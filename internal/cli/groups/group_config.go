package groups

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/command"
	"holdfast/internal/config"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/sharesettings"
	"holdfast/internal/platform/shell"
)

func (a *app) groupConfigCommand() *cobra.Command {
	return command.Parent("config", "Show and change the settings of single groups", nil, a.configGetCommand(), a.configSetCommand())
}

// groupSetting is one row of the output of `group config get`.
type groupSetting struct {
	Group  string `json:"group"`
	Key    string `json:"key"`
	Value  string `json:"value"`
	Source string `json:"source"` // Source says where the value is configured: "group", "broker" or "default".
}

func (a *app) configGetCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "get [GROUP...]", Short: "Show the settings of groups; without a name, of all that have their own",
		ValidArgsFunction: a.CompleteGroups, Example: "  holdfast group config get billing\n  holdfast group config get -O json",
		RunE: command.Run(func(cmd *cobra.Command, names []string) error {
			return a.Ask(cmd, func(ctx context.Context, _ *kadm.Client) error { return a.getConfig(ctx, names) })
		})}
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (a *app) getConfig(ctx context.Context, names []string) (err error) {
	if len(names) == 0 {
		if names, err = a.groupsWithSettings(ctx); err != nil {
			return err
		}
	}
	list, err := a.settingsOf(ctx, names)
	if err != nil {
		return err
	}
	rows, grid := make([]any, len(list)), make([][]any, len(list))
	for i, s := range list {
		rows[i], grid[i] = s, []any{s.Group, s.Key, s.Value, s.Source}
	}
	return a.Print(command.Listing{Value: list, Rows: rows, Text: func(bool) error {
		return a.Grid([]any{"GROUP", "SETTING", "VALUE", "SOURCE"}, grid)
	}})
}

func (a *app) groupsWithSettings(ctx context.Context) (names []string, err error) {
	q := kmsg.NewPtrListConfigResourcesRequest()
	q.ResourceTypes = []int8{int8(kmsg.ConfigResourceTypeGroupConfig)}
	answer, err := q.RequestWith(ctx, a.Client)
	if err == nil {
		err = kerr.ErrorForCode(answer.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("list the groups that have settings: %w", err)
	}
	for _, r := range answer.ConfigResources {
		names = append(names, r.Name)
	}
	return names, nil
}

func (a *app) settingsOf(ctx context.Context, names []string) ([]groupSetting, error) {
	list := []groupSetting{}
	if len(names) == 0 {
		return list, nil
	}
	q := kmsg.NewPtrDescribeConfigsRequest()
	for _, name := range names {
		q.Resources = append(q.Resources,
			kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: name})
	}
	answer, err := q.RequestWith(ctx, a.Client)
	if err != nil {
		return nil, err
	}
	for _, r := range answer.Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			return nil, fmt.Errorf("group %s: %s", display.Clean(r.ResourceName), display.Detailed(err, display.Deref(r.ErrorMessage)))
		}
		if len(r.Configs) == 0 {
			return nil, fmt.Errorf("groups have no settings on %s", a.Target)
		}
		for _, c := range r.Configs {
			list = append(list, groupSetting{Group: r.ResourceName, Key: c.Name, Value: display.Deref(c.Value), Source: sourceOf(c.Source)})
		}
	}
	slices.SortStableFunc(list, func(x, y groupSetting) int { return strings.Compare(x.Group, y.Group) })
	return list, nil
}

func sourceOf(s kmsg.ConfigSource) string {
	switch config.Source(s) {
	case config.SourceGroup:
		return "group"
	case config.SourceDefault:
		return "default"
	}
	return "broker"
}

const configSetLong = `The group need not exist yet, and its settings stay when it is deleted.

For members with group.protocol=consumer, from their next heartbeat on:
  consumer.session.timeout.ms      how long a member may be silent
  consumer.heartbeat.interval.ms   how often it sends a heartbeat

For a share group, among others that "group config get" shows:
  errors.deadletterqueue.topic.name   where records go that fail; without it they are given up
  share.delivery.count.limit          how often a record is delivered
  share.retry.backoff.ms              the pause after a failure; it doubles with each further one
  share.record.lock.duration.ms       how long a worker may hold one
  share.auto.offset.reset             where the group begins: latest or earliest
  share.isolation.level               read_committed leaves out aborted and open transactions

The brokers' group.consumer.min.*, group.share.min.* and their .max.* bound them.`

func (a *app) configSetCommand() *cobra.Command {
	var del []string
	var dryRun bool
	cmd := &cobra.Command{Use: "set GROUP KEY=VALUE...", Short: "Change the settings of a group", Long: configSetLong,
		Args: command.ArgRange(1, command.Unlimited), ValidArgsFunction: a.completeSetting,
		Example: "  holdfast group config set billing consumer.session.timeout.ms=60s\n" +
			"  holdfast group config set workers errors.deadletterqueue.topic.name=dlq.jobs\n" +
			"  holdfast group config set billing --delete consumer.session.timeout.ms",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			key, _, hasValue := strings.Cut(args[0], "=")
			if _, isSetting := config.GroupKey(key); isSetting && hasValue {
				return failure.Usagef("%q is a setting; the name of the group comes first", args[0])
			}
			changes, err := changesOf(args[1:], del)
			if err != nil {
				return err
			}
			return a.Ask(cmd, func(ctx context.Context, _ *kadm.Client) error { return a.setConfig(ctx, args[0], changes, dryRun) })
		})}
	cmd.Flags().StringSliceVarP(&del, "delete", "d", nil, "remove KEY, so that the brokers' setting applies again")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "check the request, but change nothing")
	a.ClientFlags(cmd)
	return cmd
}

func (a *app) completeSetting(cmd *cobra.Command, args []string, toComplete string) (list []string, _ cobra.ShellCompDirective) {
	if len(args) == 0 {
		return a.CompleteGroups(cmd, args, toComplete)
	}
	for _, k := range config.GroupKeys() {
		if k.Ignored == "" {
			list = append(list, k.Name+"=")
		}
	}
	return list, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
}

type settingChange = kmsg.IncrementalAlterConfigsRequestResourceConfig

func changesOf(set, del []string) (changes []settingChange, err error) {
	for _, pair := range set {
		key, value, ok := strings.Cut(pair, "=")
		if !ok {
			return nil, failure.Usagef("%s: expected KEY=VALUE, such as %s=60000", display.Clean(pair), config.GroupSessionKey)
		}
		if value, err = command.SettingValue(key, value); err != nil {
			return nil, err
		}
		changes = append(changes, settingChange{Name: key, Op: kmsg.IncrementalAlterConfigOpSet, Value: &value})
	}
	for _, key := range del {
		// The broker would report success for an unknown key, although it removes nothing.
		if _, known := config.GroupKey(key); !known {
			return nil, failure.Usagef("--delete %s: expected a setting that `holdfast group config get GROUP` shows, such as %s",
				display.Clean(key), config.GroupSessionKey)
		}
		changes = append(changes, settingChange{Name: key, Op: kmsg.IncrementalAlterConfigOpDelete})
	}
	if len(changes) == 0 {
		return nil, failure.Usagef("nothing to change: expected KEY=VALUE, or --delete KEY")
	}
	return changes, nil
}

func (a *app) setConfig(ctx context.Context, group string, changes []settingChange, dryRun bool) error {
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	q.ValidateOnly = dryRun
	q.Resources = []kmsg.IncrementalAlterConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group, Configs: changes},
	}
	answer, err := q.RequestWith(ctx, a.Client)
	if err != nil {
		return err
	}
	for _, r := range answer.Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			return fmt.Errorf("group %s: %s", display.Clean(group), display.Detailed(err, display.Deref(r.ErrorMessage)))
		}
	}
	was, after := "was", ""
	if dryRun {
		was, after = "would be", "; nothing was changed"
	}
	for _, c := range changes {
		what := c.Name + " " + was + " removed"
		if c.Value != nil {
			what = c.Name + "=" + *c.Value + " " + was + " set"
		}
		a.Talk("%s for group %s on %s%s", display.Clean(what), display.Clean(group), a.Target, after)
		a.warnOfSetting(ctx, group, c)
	}
	return nil
}

func isForShareGroups(key string) bool {
	return strings.HasPrefix(key, "share.") || strings.HasPrefix(key, "errors.deadletterqueue.")
}

// isConsumerGroup reports whether the group is known to exist, and to be no share group.
func isConsumerGroup(ctx context.Context, adm *kadm.Client, group string) bool {
	s, err := plan.OffsetStateOf(ctx, adm, group)
	return err == nil && s.Exists && !s.IsShare
}

// warnOfSetting prints a warning if a changed setting will not work as intended.
func (a *app) warnOfSetting(ctx context.Context, group string, c settingChange) {
	key, _ := config.GroupKey(c.Name)
	switch adm, value := kadm.NewClient(a.Client), display.Deref(c.Value); {
	case value == "":
	case key.Ignored != "":
		a.Talk("warning: %s has no effect in Holdfast: %s", key.Name, key.Ignored)
	case isForShareGroups(c.Name) && isConsumerGroup(ctx, adm, group):
		a.Talk("warning: %s has no effect, because only share groups use it, and %s is a consumer group",
			display.Clean(c.Name), display.Clean(group))
	case c.Name == config.DeadLetterTopicKey:
		a.warnOfDeadLetterTopic(ctx, adm, group, value)
	case c.Name == config.ShareResetKey:
		if begun := slices.Sorted(maps.Keys(sharesettings.Committed(sharesettings.Offsets(ctx, adm, group)[group].Offsets))); len(
			begun) > 0 {
			a.Talk("warning: that counts only for topics that are new to the group, and it has begun in %s; `%s` shows how to go back",
				display.Clean(display.SomeNames(begun)), shell.Holdfast("group seek", group).With("--to", "start"))
		}
	}
}
