package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/cli/topics"
	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/units"
)

func (a *app) clusterConfigCommand() *cobra.Command {
	return command.Parent("config", "Show and change the settings of running brokers", nil, a.clusterConfigGetCommand(), a.clusterConfigSetCommand())
}

// brokerSettingNames offers the names of settings that can be changed to the shell.
func brokerSettingNames(suffix string) func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return func(*cobra.Command, []string, string) (list []string, _ cobra.ShellCompDirective) {
		for _, k := range config.BrokerKeys() {
			if k.Dynamic && k.Ignored == "" {
				list = append(list, k.Name+suffix)
			}
		}
		return list, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
	}
}

// brokerSetting is a setting of one broker, or of all where they agree.
type brokerSetting struct {
	Key    string  `json:"key"`
	Value  *string `json:"value"`
	Source string  `json:"source"`
	Broker []int32 `json:"brokers"`
	// InForce is there for the settings of the policy and security.mode, which another name or another broker may decide.
	InForce effectiveValue `json:"in_force,omitzero"`
}

func (a *app) clusterConfigGetCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "get [KEY...]", Short: "Show settings of running brokers; without a key, those that differ from the default", ValidArgsFunction: brokerSettingNames(""),
		Example: "  holdfast cluster config get\n  holdfast cluster config get num.partitions max.connections -O json",
		RunE: command.Run(func(cmd *cobra.Command, keys []string) error {
			return a.Ask(cmd, func(ctx context.Context, adm *kadm.Client) error { return a.getClusterConfig(ctx, adm, keys) })
		})}
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return connect.SecretIfDenied.For(cmd)
}

func (a *app) getClusterConfig(ctx context.Context, adm *kadm.Client, keys []string) error {
	brokers, err := ops.ListBrokers(ctx, a.Client)
	if err != nil {
		return err
	}
	all, err := adm.DescribeBrokerConfigs(ctx, brokers.NodeIDs()...)
	if err != nil && len(all) == 0 {
		return err
	}
	list, answered := []brokerSetting{}, 0
	for _, b := range brokers.NodeIDs() {
		resource, err := all.On(fmt.Sprint(b), nil)
		if err = display.CmpOr(err, resource.Err); err != nil {
			a.Talk("warning: no answer from broker %d: %v", b, err)
			continue
		}
		answered++
		for _, c := range resource.Configs {
			inForce := effectiveValueOf(c.Key, resource.Configs)
			if c.Key == config.SecurityModeKey {
				c, inForce = withAuthorizer(c, resource.Configs)
			}
			if len(keys) > 0 && !slices.Contains(keys, c.Key) || len(keys) == 0 && c.Source == kmsg.ConfigSourceDefaultConfig {
				continue
			}
			source := sourceName(c.Source)
			same := slices.IndexFunc(list, func(s brokerSetting) bool {
				return s.Key == c.Key && s.Source == source && display.Deref(s.Value) == display.Deref(c.Value) && s.InForce.Value == inForce.Value
			})
			if same < 0 {
				same, list = len(list), append(list, brokerSetting{Key: c.Key, Value: c.Value, Source: source, InForce: inForce})
			}
			if list[same].InForce != inForce { // the brokers have it from different places
				list[same].InForce = effectiveValue{Key: inForce.Key, Value: inForce.Value, Source: sourceAgreed}
			}
			list[same].Broker = append(list[same].Broker, b)
		}
	}
	for _, key := range keys {
		if !slices.ContainsFunc(list, func(s brokerSetting) bool { return s.Key == key }) {
			return notListed(key)
		}
	}
	slices.SortStableFunc(list, func(x, y brokerSetting) int { return strings.Compare(x.Key, y.Key) })
	hasInForce := slices.ContainsFunc(list, func(s brokerSetting) bool { return s.InForce.Key != "" })
	if slices.ContainsFunc(list, func(s brokerSetting) bool { return policyKeyOf(s.Key) != "" }) {
		noteDeletionHolds(ctx, a, all, brokers.NodeIDs())
	}
	rows := make([]any, len(list))
	for i := range list {
		list[i].InForce.setFor = brokersWithOwn(list[i].InForce, all)
		rows[i] = list[i]
	}
	return a.Print(command.Listing{Value: list, Rows: rows, Text: func(bool) error {
		header := []any{"SETTING", "VALUE", "SOURCE", "BROKERS"}
		if hasInForce {
			header = append(header, "IN FORCE")
		}
		var grid [][]any
		for _, s := range list {
			who := "all"
			if len(s.Broker) < answered {
				who = topics.IDs(s.Broker)
			}
			grid = append(grid, []any{s.Key, display.Clean(display.Dash(display.Deref(s.Value))), s.Source, who, s.InForce.String()}[:len(header)])
		}
		return a.Grid(header, grid)
	}})
}

// notListed is the error for a setting that no broker has told.
func notListed(key string) error {
	if why := config.WhyNotDynamic(key); why != "" {
		return fmt.Errorf("the brokers do not list %s: %s", display.Clean(key), why)
	}
	if k, known := config.BrokerKey(key); known && k.Deprecated {
		return fmt.Errorf("no broker has set %s, which is deprecated", k.Name)
	} else if k.Unlisted {
		return fmt.Errorf("no broker has set %s; `holdfast config keys` shows its default", k.Name)
	}
	return failure.WithFix(fmt.Errorf("the brokers have no setting %s", display.Clean(key)), "`holdfast config keys` lists every setting.")
}

func (a *app) clusterConfigSetCommand() *cobra.Command {
	var brokers []int32
	var del []string
	var yes, dryRun bool
	cmd := &cobra.Command{Use: "set KEY=VALUE...", Short: "Change settings of running brokers", ValidArgsFunction: brokerSettingNames("="),
		Long: "`holdfast config keys -O json` marks the settings that can be changed this way. The others belong in\n" +
			"each broker's configuration file, and need a restart.",
		Example: "  holdfast cluster config set scrub.bytes.per.second=1MiB\n" +
			"  holdfast cluster config set max.connections=500 --broker 2\n  holdfast cluster config set --delete max.connections",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			changes, err := topics.TopicAlter{Set: args, Del: del}.Changes()
			if _, isValue := errors.AsType[*config.ValueError](err); isValue {
				return err
			}
			if err != nil {
				return failure.Usagef("expected KEY=VALUE, such as max.connections=500, or --delete KEY")
			}
			declareSecretUse(cmd, changes)
			ask := a.Ask
			if a.Streams.InTTY { // a person may take longer than a broker
				ask = a.AskAfter
			}
			return ask(cmd, func(ctx context.Context, adm *kadm.Client) error {
				return a.setClusterConfig(ctx, adm, changes, configSet{brokers: brokers, yes: yes, dryRun: dryRun})
			})
		})}
	cmd.Flags().Int32SliceVar(&brokers, "broker", nil, "only these brokers")
	cmd.Flags().StringSliceVarP(&del, "delete", "d", nil, "remove KEY, so that the file or the default applies again")
	cmd.Flags().BoolVarP(&yes, "yes", "y", false,
		"do not ask before a change that deletes records or restore points, or a lower security.mode")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "check the request and count what would be deleted, but change nothing")
	a.ClientFlags(cmd)
	return cmd
}

// declareSecretUse lets `cluster config set` use the broker secret to change a security setting, or if it only deletes
// connection limits, which can lock out every client. The secret permits no other change.
func declareSecretUse(cmd *cobra.Command, changes []kadm.AlterConfig) {
	changesSecurity, onlyRemovesLimits := false, true
	for _, c := range changes {
		changesSecurity = changesSecurity || strings.HasPrefix(c.Name, "security.")
		onlyRemovesLimits = onlyRemovesLimits && c.Op == kadm.DeleteConfig && strings.HasPrefix(c.Name, "max.connections")
	}
	if changesSecurity || onlyRemovesLimits {
		connect.SecretFirst.For(cmd)
	}
}

// configSet are the flags of `cluster config set`.
type configSet struct {
	brokers     []int32
	yes, dryRun bool
}

// send makes the changes, unless it is a dry run. Each named broker answers for itself, so several are first asked to
// validate them.
func (o configSet) send(ctx context.Context, adm *kadm.Client, changes []kadm.AlterConfig) error {
	refusal := func(answers kadm.AlterConfigsResponses, err error) error {
		for _, r := range answers {
			if r.Err != nil && err == nil {
				return adviseDynamic(errors.New(display.Detailed(r.Err, r.ErrMessage)), changes)
			}
		}
		return err
	}
	if o.dryRun || len(o.brokers) > 1 {
		if err := refusal(adm.ValidateAlterBrokerConfigs(ctx, changes, o.brokers...)); err != nil || o.dryRun {
			return err
		}
	}
	return refusal(adm.AlterBrokerConfigs(ctx, changes, o.brokers...))
}

func (a *app) setClusterConfig(ctx context.Context, adm *kadm.Client, changes []kadm.AlterConfig, o configSet) error {
	brokers, yes := o.brokers, o.yes || o.dryRun
	if len(brokers) > 0 {
		known, err := ops.ListBrokers(ctx, a.Client)
		if err != nil {
			return err
		}
		for _, b := range brokers {
			if !slices.Contains(known.NodeIDs(), b) {
				return fmt.Errorf("--broker %d: no such broker is running; these are: %s", b, topics.IDs(known.NodeIDs()))
			}
		}
	}
	if err := a.allowDefaults(ctx, adm, changes, brokers, yes); err != nil {
		return err
	}
	if err := a.allowHistory(ctx, changes, brokers, yes); err != nil {
		return err
	}
	if err := a.allowWeakerSecurity(ctx, adm, changes, yes); err != nil {
		return err
	}
	if err := o.send(ctx, adm, changes); err != nil {
		return err
	}
	where := "on " + a.Target
	if len(brokers) > 0 {
		where = fmt.Sprintf("for %s %s %s", units.Noun(len(brokers), "broker"), topics.IDs(brokers), where)
	}
	for _, c := range changes {
		switch {
		case o.dryRun && c.Op == kadm.DeleteConfig:
			a.Talk("%s: the value would be removed %s; nothing was changed", c.Name, where)
		case o.dryRun:
			a.Talk("%s=%s would be set %s; nothing was changed", c.Name, display.Clean(*c.Value), where)
		case c.Op == kadm.DeleteConfig:
			a.Talk("%s: the value was removed %s", c.Name, where)
		default:
			a.Talk("%s=%s %s", c.Name, display.Clean(*c.Value), where)
		}
	}
	warnOfIgnored(a, changes)
	if len(brokers) == 0 {
		warnOfOutranked(ctx, a, adm, changes)
	}
	return nil
}
