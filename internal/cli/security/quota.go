package security

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/security/quota"
	"holdfast/internal/serving/drop"
)

func (a *App) quotaCommand() *cobra.Command {
	c := command.Parent("quota", "Limit how much clients may use", []string{"quotas"},
		a.quotaListCommand(), a.quotaSetCommand(), a.quotaDeleteCommand())
	c.Long = c.Short + ".\n\n" +
		"A quota is for a user, a client id, both together, or an address. If several quotas match a\n" +
		"client, the most specific one applies: a quota for a user and a client id overrides one for the\n" +
		"user alone. A default quota, such as --default-user, applies separately to each user, client id\n" +
		"or address that has no quota of its own. Brokers throttle a client that exceeds its quota.\n" +
		"`holdfast user usage` shows how much each user sends and receives.\n\n" +
		"  producer_byte_rate         bytes a second to the whole cluster\n" +
		"  consumer_byte_rate         bytes a second from the whole cluster\n" +
		"  controller_mutation_rate   partitions created and deleted a second\n" +
		"  request_percentage         time of each broker, 100 for one processor\n" +
		"  connection_creation_rate   connections a second to each broker; only for addresses"
	return c
}

// quotaEntity holds the flags that select a quota's entity: a user, a client id, an IP address, or their defaults.
type quotaEntity struct {
	names    map[string]*string
	defaults map[string]*bool
}

func (o *quotaEntity) flags(a *App, cmd *cobra.Command) {
	o.names, o.defaults = map[string]*string{}, map[string]*bool{}
	for _, x := range []struct{ kind, one, all string }{
		{quota.TypeUser, "a user, without User: in front", "each user without a quota of their own"},
		{quota.TypeClientID, "a client id", "each client id without a quota of its own"},
		{quota.TypeIP, "an address", "each address without a quota of its own"},
	} {
		o.names[x.kind] = cmd.Flags().String(x.kind, "", x.one)
		o.defaults[x.kind] = cmd.Flags().Bool("default-"+x.kind, false, x.all)
		cmd.MarkFlagsMutuallyExclusive(x.kind, "default-"+x.kind)
		a.CompleteFlag(cmd, x.kind, cobra.NoFileCompletions)
	}
}

// parsed returns the quota entity that the flags select. It is empty if no such flag was given.
func (o *quotaEntity) parsed(cmd *cobra.Command) (e kadm.ClientQuotaEntity, err error) {
	for _, kind := range quota.Types() {
		switch {
		case *o.defaults[kind]:
			e = append(e, kadm.ClientQuotaEntityComponent{Type: kind})
		case cmd.Flags().Changed(kind):
			if *o.names[kind] == "" {
				return nil, failure.Usagef("--%s has no name; --default-%s is for all", kind, kind)
			}
			e = append(e, kadm.ClientQuotaEntityComponent{Type: kind, Name: o.names[kind]})
		}
	}
	return e, nil
}

// required returns the quota entity that the flags select, and fails if they select none.
func (o *quotaEntity) required(cmd *cobra.Command) (kadm.ClientQuotaEntity, error) {
	e, err := o.parsed(cmd)
	if err == nil && len(e) == 0 {
		err = failure.Usagef("whom is the quota for? Use --user, --client-id or --ip, or --default-user and so on")
	}
	return e, err
}

// quotaKeys returns a shell completion for the quota keys, each followed by `suffix`.
func quotaKeys(suffix string) func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return func(*cobra.Command, []string, string) (list []string, _ cobra.ShellCompDirective) {
		for _, k := range quota.Kinds() {
			list = append(list, k.String()+suffix)
		}
		return list, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
	}
}

func (a *App) quotaSetCommand() *cobra.Command {
	var who quotaEntity
	cmd := &cobra.Command{Use: "set KEY=VALUE...", Short: "Set quotas", Args: command.ArgRange(1, command.Unlimited),
		ValidArgsFunction: quotaKeys("="),
		Example: "  holdfast quota set producer_byte_rate=10MiB consumer_byte_rate=50MiB --user billing\n" +
			"  holdfast quota set request_percentage=50 --default-client-id\n" +
			"  holdfast quota set connection_creation_rate=20 --ip 10.0.0.7",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			e, err := who.required(cmd)
			if err != nil {
				return err
			}
			if kind := accessadmin.WildcardIn(e); kind != "" {
				return failure.Usagef("--%s '*' would limit nobody, because quotas have no wildcards; use --default-%[1]s", kind)
			}
			var ops []kadm.AlterClientQuotaOp
			for _, word := range args {
				key, text, hasValue := strings.Cut(word, "=")
				if !hasValue {
					return failure.Usagef("%s: expected KEY=VALUE, such as producer_byte_rate=10MiB", display.Clean(word))
				}
				value, _, err := accessadmin.ParseLimit(key, text)
				if err != nil {
					return err
				}
				ops = append(ops, kadm.AlterClientQuotaOp{Key: key, Value: value})
			}
			a.warnOfQuotaName(e)
			return a.Ask(cmd, func(ctx context.Context, adm *kadm.Client) error { return a.alterQuota(ctx, adm, e, ops) })
		})}
	who.flags(a, cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (a *App) warnOfQuotaName(e kadm.ClientQuotaEntity) {
	if warning := accessadmin.QuotaWarning(e); warning != "" {
		a.Talk("warning: %s", warning)
	}
}

func (a *App) alterQuota(ctx context.Context, adm *kadm.Client, e kadm.ClientQuotaEntity, ops []kadm.AlterClientQuotaOp) error {
	if err := accessadmin.AlterQuota(ctx, adm.AlterClientQuotas, e, ops...); err != nil {
		return err
	}
	for _, op := range ops {
		if op.Remove {
			a.Talk("%s of %s: removed on %s", op.Key, accessadmin.EntityText(e), a.Target)
		} else {
			a.Talk("%s of %s: %s on %s", op.Key, accessadmin.EntityText(e), accessadmin.AmountText(op.Key, op.Value), a.Target)
		}
	}
	return nil
}

func (a *App) quotaDeleteCommand() *cobra.Command {
	var who quotaEntity
	cmd := &cobra.Command{Use: "delete [KEY...]", Aliases: []string{"rm"},
		Short:             "Delete quotas; without a key, all of a user, client id or address",
		ValidArgsFunction: quotaKeys(""),
		Example:           "  holdfast quota delete --user billing\n  holdfast quota delete request_percentage --default-client-id",
		RunE: command.Run(func(cmd *cobra.Command, keys []string) error {
			e, err := who.required(cmd)
			if err != nil {
				return err
			}
			return a.Ask(cmd, func(ctx context.Context, adm *kadm.Client) error { return a.deleteQuota(ctx, adm, e, keys) })
		})}
	who.flags(a, cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (a *App) deleteQuota(ctx context.Context, adm *kadm.Client, e kadm.ClientQuotaEntity, keys []string) error {
	values, err := accessadmin.QuotasOf(ctx, adm, e)
	if err != nil {
		return err
	}
	var there []string
	for _, v := range values {
		there = append(there, v.Key)
	}
	if len(keys) == 0 {
		keys = there
	}
	var ops []kadm.AlterClientQuotaOp
	for _, key := range keys {
		if !slices.Contains(there, key) {
			return failure.WithFix(fmt.Errorf("there is no %s of %s", display.Clean(key), accessadmin.EntityText(e)),
				"`holdfast quota list` shows what exists.")
		}
		ops = append(ops, kadm.AlterClientQuotaOp{Key: key, Remove: true})
	}
	if len(ops) == 0 {
		return failure.WithFix(fmt.Errorf("there is no quota for %s", accessadmin.EntityText(e)),
			"`holdfast quota list` shows what exists.")
	}
	return a.alterQuota(ctx, adm, e, ops)
}

// listedQuota is one entry of `quota list` in JSON: an entity, in which null stands for a default, and its quota
// values, with the clients that these quotas have throttled recently.
type listedQuota struct {
	Entity    map[string]*string `json:"entity"`
	Quotas    map[string]float64 `json:"quotas"`
	Throttled []drop.Throttling  `json:"throttled,omitempty"`
}

func (a *App) quotaListCommand() *cobra.Command {
	var who quotaEntity
	cmd := &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List quotas, and the clients that they throttle",
		Long: "Clients are listed if they were throttled in the last five minutes. DELAYED is the sum of the\n" +
			"throttle times of all connections of a client. Naming the clients needs the Describe permission on\n" +
			"the cluster.",
		Args: command.ArgRange(0, 0), ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast quota list\n  holdfast quota list --user billing\n  holdfast quota ls -O json",
		RunE: command.Run(func(cmd *cobra.Command, _ []string) error {
			e, err := who.parsed(cmd)
			if err != nil {
				return err
			}
			return a.Ask(cmd, func(ctx context.Context, adm *kadm.Client) error { return a.listQuotas(ctx, adm, e) })
		})}
	who.flags(a, cmd)
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (a *App) listQuotas(ctx context.Context, adm *kadm.Client, e kadm.ClientQuotaEntity) error {
	all, err := adm.DescribeClientQuotas(ctx, false, accessadmin.MatchOf(e))
	if err != nil {
		return err
	}
	throttled := accessadmin.ReadThrottled(ctx, a.Conn)
	list, rows, grid := []listedQuota{}, []any{}, [][]any{}
	for _, q := range all {
		a.warnOfQuotaName(q.Entity)
		row := listedQuota{Entity: map[string]*string{}, Quotas: map[string]float64{}, Throttled: throttled.By(q)}
		for _, c := range q.Entity {
			row.Entity[c.Type] = c.Name
		}
		for _, v := range q.Values {
			row.Quotas[v.Key] = v.Value
		}
		list, rows = append(list, row), append(rows, row)
	}
	for _, l := range accessadmin.QuotaLines(all) {
		grid = append(grid, []any{display.Dash(l.User), display.Dash(l.ClientID), display.Dash(l.Address), l.Quota, l.Value})
	}
	err = a.Print(command.Listing{Value: list, Rows: rows, Text: func(bool) error {
		if err := a.Grid([]any{"USER", "CLIENT ID", "ADDRESS", "QUOTA", "VALUE"}, grid); err != nil {
			return err
		}
		return a.printThrottled(throttled.Lines(e))
	}})
	for _, why := range throttled.Unknown {
		a.Talk("note: %s", why)
	}
	return err
}

func (a *App) printThrottled(lines []accessadmin.ThrottledLine) error {
	if len(lines) == 0 {
		return nil
	}
	var grid [][]any
	for _, l := range lines {
		grid = append(grid, []any{display.Dash(l.User), display.Dash(l.ClientID), l.Address, l.Quota, l.Limit,
			display.Dash(l.Delay), l.Last})
	}
	fmt.Fprintf(a.Streams.Out, "\nThrottled in the last %.0f minutes:\n", drop.ThrottledFor.Minutes())
	return a.Grid([]any{"USER", "CLIENT ID", "ADDRESS", "QUOTA", "VALUE", "DELAYED", "LAST"}, grid)
}
