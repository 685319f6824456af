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
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

// aclFlags holds the flags with which a command describes a set of ACLs.
type aclFlags struct {
	accessadmin.ACLSpec
	dryRun, yes bool
}

func (a *App) aclRuleFlags(cmd *cobra.Command, o *aclFlags) {
	f := cmd.Flags()
	f.StringSliceVar(&o.Allow, "allow", nil,
		"operations to allow: "+accessadmin.OperationsHelp)
	f.StringSliceVar(&o.Deny, "deny", nil, "operations to deny, whatever other ACLs allow")
	f.StringArrayVar(&o.Hosts, "host", nil, "only from this IP address or network (10.0.0.0/8); may be repeated")
	f.BoolVar(&o.dryRun, "dry-run", false, "show the ACLs, but change nothing")
	for _, name := range []string{"allow", "deny"} {
		a.CompleteFlag(cmd, name, completeOperations)
	}
	a.CompleteFlag(cmd, "host", cobra.NoFileCompletions)
	a.aclResourceFlags(cmd, &o.Names)
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
}

func completeOperations(_ *cobra.Command, _ []string, toComplete string) (list []string, _ cobra.ShellCompDirective) {
	for op := access.All; op <= access.TwoPhaseCommit; op++ {
		if strings.HasPrefix(accessadmin.ACLWord(op), toComplete) {
			list = append(list, accessadmin.ACLWord(op))
		}
	}
	return list, cobra.ShellCompDirectiveNoFileComp
}

const aclCreateLong = `A deny ACL takes precedence over every allow ACL. The permission to read, write, delete or alter a
resource includes the permission to describe it.

` + aclNamesHelp

func (a *App) aclCreateCommand() *cobra.Command {
	var o aclFlags
	cmd := &cobra.Command{Use: "create USER...", Aliases: []string{"add"}, Short: "Create ACLs one by one", Long: aclCreateLong,
		Args:              command.ArgRange(1, command.Unlimited),
		ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast acl create ann --allow read,write --topic 'orders-*'\n" +
			"  holdfast acl create Group:payments --allow read --topic orders  for a group in tokens\n" +
			"  holdfast acl create '*' --deny delete --topic audit             for everybody\n" +
			"  holdfast acl create ann --allow read --topic orders --host 10.0.0.7\n" +
			"  holdfast acl create ci --allow write --subject 'shop/*'          register Protobuf imports",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			rules, err := o.Rules(args)
			if err != nil {
				return err
			}
			a.warnOfPaddedACLs(rules)
			if err := accessadmin.CheckACLs(rules); err != nil {
				return err
			}
			return a.Ask(cmd, func(ctx context.Context, _ *kadm.Client) error {
				a.noteUnknownInACLs(ctx, rules)
				a.warnOfGroupDeny(ctx, rules)
				if o.dryRun {
					return a.printACLs(accessadmin.ACLRows(rules, "would-create"))
				}
				return a.CreateACLs(ctx, rules)
			})
		})}
	a.aclRuleFlags(cmd, &o)
	return cmd
}

func (a *App) noteUnknownInACLs(ctx context.Context, rules []access.Rule) {
	for _, note := range accessadmin.UnknownInACLs(ctx, a.Client, rules) {
		a.Talk("note: %s", note)
	}
}

func (a *App) warnOfPaddedACLs(rules []access.Rule) {
	var names []string
	for _, r := range rules {
		_, who, _ := strings.Cut(string(r.Principal), ":")
		names = append(names, who, r.Name)
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		a.warnIfPadded(name)
	}
}

// warnIfPadded warns of a name with surrounding white space, which later output would not show.
func (a *App) warnIfPadded(name string) {
	if display.IsPadded(name) {
		a.Talk("warning: the name %q begins or ends with white space, so it does not match %q", name, strings.TrimSpace(name))
	}
}

// warnOfGroupDeny names the users whom new ACLs would refuse because their tokens have no complete list of groups.
func (a *App) warnOfGroupDeny(ctx context.Context, added []access.Rule) {
	read := func(ctx context.Context) (accessadmin.AccessReport, error) {
		return a.accessReport(ctx, kadm.NewClient(a.Client))
	}
	if warning := accessadmin.GroupDenyWarning(ctx, a.Client, added, read); warning != "" {
		a.Talk("%s", warning)
	}
}

// CreateACLs creates the ACLs and prints the result for each.
func (a *App) CreateACLs(ctx context.Context, rules []access.Rule) error {
	refusals, err := accessadmin.CreateACLs(ctx, a.Client, rules)
	if err != nil {
		return err
	}
	list := accessadmin.ACLRows(rules, "created")
	noteRefused(list, refusals)
	return a.printACLs(list)
}

// noteRefused marks the rows of the ACLs that the broker refused to create or delete as failed.
func noteRefused(list []accessadmin.ACLRow, refusals []error) {
	for i, err := range refusals {
		if err != nil {
			list[i].Result, list[i].Error = "failed", err.Error()
		}
	}
}

const aclDeleteLong = `Delete the ACLs that match the given users, resource names and operations. Names must match exactly.
A flag that is left out matches everything. The ACLs are shown first.

` + aclNamesHelp

func (a *App) aclDeleteCommand() *cobra.Command {
	var o aclFlags
	var all bool
	cmd := &cobra.Command{Use: "delete [USER...]", Aliases: []string{"rm", "remove"}, Short: "Delete ACLs", Long: aclDeleteLong,
		ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast acl delete ann                       everything that was said about ann\n" +
			"  holdfast acl delete --topic orders --allow write\n" +
			"  holdfast acl delete --all --dry-run",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			who, err := accessadmin.Principals(args)
			if err != nil {
				return err
			}
			choose, err := o.Matcher(who)
			if err != nil {
				return err
			}
			if choose == nil && !all {
				return failure.Usagef("say which ACLs: a user, --topic, --group, --allow, --deny or --host; --all deletes every ACL")
			}
			return a.AskAfter(cmd, func(ctx context.Context, _ *kadm.Client) error {
				rules, err := accessadmin.FindACLs(ctx, a.Client, accessadmin.FiltersFor(who)...)
				if err != nil {
					return err
				}
				if err := requireACLsOf(who, rules); err != nil {
					return err
				}
				return a.deleteACLs(ctx, slices.DeleteFunc(rules, func(r access.Rule) bool { return choose != nil && !choose(r) }), o)
			})
		})}
	cmd.Flags().BoolVar(&all, "all", false, "delete every ACL")
	cmd.Flags().BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation")
	a.aclRuleFlags(cmd, &o)
	return cmd
}

// requireACLsOf fails if some of the principals have ACLs and another has none. In `acl delete ann orders`, that one is a
// topic whose --topic was forgotten, and the command would delete all ACLs of ann.
func requireACLsOf(who []kafka.Principal, rules []access.Rule) error {
	for _, p := range who {
		if len(rules) > 0 && !slices.ContainsFunc(rules, func(r access.Rule) bool { return r.Principal == p }) {
			return failure.WithFix(fmt.Errorf("%s has no ACLs", display.Clean(string(p))),
				"Nothing was deleted. Each topic needs its own --topic; `holdfast acl list` shows what exists.")
		}
	}
	return nil
}

// deleteACLs shows the ACLs, asks for confirmation, and deletes exactly those.
func (a *App) deleteACLs(ctx context.Context, rules []access.Rule, o aclFlags) error {
	if o.dryRun || len(rules) == 0 {
		if len(rules) == 0 {
			a.Talk("no ACL matches; `holdfast acl list` shows what exists")
		}
		return a.printACLs(accessadmin.ACLRows(rules, "would-delete"))
	}
	if !o.yes {
		if err := a.showACLs(rules); err != nil {
			return err
		}
	}
	if err := a.Confirm(o.yes, fmt.Sprintf("%s on %s will be deleted.", units.Plural(len(rules), "ACL"), a.Target)); err != nil {
		return err
	}
	list := accessadmin.ACLRows(rules, "deleted")
	for first := 0; first < len(rules); first += accessadmin.DeletionsMax {
		last := min(first+accessadmin.DeletionsMax, len(rules))
		refusals, err := accessadmin.DeleteACLs(ctx, a.Client, rules[first:last])
		if err != nil {
			return err
		}
		noteRefused(list[first:last], refusals)
	}
	return a.printACLs(list)
}

// showACLs prints a table of ACLs to stderr, ahead of a confirmation prompt.
func (a *App) showACLs(rules []access.Rule) error {
	out := a.Streams.Out
	a.Streams.Out = a.Streams.Err
	defer func() { a.Streams.Out = out }()
	return a.Grid(aclTable(accessadmin.ACLRows(rules, "")))
}
