package security

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

const aclRolesHelp = `  producer  writes to the topics, and in transactions under the transactional ids
  consumer  reads the topics as a member of the groups
  streams   a Kafka Streams application: reads and writes the topics, and manages the group
            with the name of its application.id, its internal topics and its transactions
  admin     does everything with what is named, or, if nothing is, with the whole cluster

` + aclNamesHelp

func (a *App) aclGrantCommand() *cobra.Command {
	return a.aclRoleCommand(&cobra.Command{Use: "grant ROLE USER", Short: "Give a user the ACLs of a role, such as producer",
		Long: "The ACLs are shown first. The roles are:\n\n" + aclRolesHelp,
		Example: "  holdfast acl grant producer ann --topic orders\n" +
			"  holdfast acl grant producer copier --topic copies --transactional-id 'copier-*'\n" +
			"  holdfast acl grant consumer billing --topic 'orders-*' --group billing\n" +
			"  holdfast acl grant streams counts --topic words --group word-count\n" +
			"  holdfast acl grant admin root --yes",
	}, func(ctx context.Context, rules []access.Rule, o aclFlags) error {
		a.warnOfPaddedACLs(rules)
		missing, err := accessadmin.MissingACLs(ctx, a.Client, rules)
		switch err := cmp.Or(err, accessadmin.CheckACLs(missing)); {
		case err != nil:
			return err
		case len(missing) == 0:
			return a.printACLs(accessadmin.ACLRows(rules, "exists"))
		case o.dryRun:
			return a.printACLs(accessadmin.ACLRows(missing, "would-create"))
		}
		if !o.yes {
			if err := a.showACLs(missing); err != nil {
				return err
			}
		}
		if err := a.Confirm(o.yes, fmt.Sprintf("%s on %s will be created.", units.Plural(len(missing), "ACL"), a.Target)); err != nil {
			return err
		}
		return a.CreateACLs(ctx, missing)
	})
}

func (a *App) aclRevokeCommand() *cobra.Command {
	return a.aclRoleCommand(&cobra.Command{Use: "revoke ROLE USER", Short: "Delete the ACLs that grant created",
		Long: "The arguments are those of \"acl grant\", and the ACLs are shown first. If another role of the user\n" +
			"needs some of them, too, grant that role again.",
		Example: "  holdfast acl revoke producer ann --topic orders\n  holdfast acl revoke admin root --dry-run",
	}, func(ctx context.Context, rules []access.Rule, o aclFlags) error {
		there, err := accessadmin.FindACLs(ctx, a.Client, accessadmin.FiltersFor([]kafka.Principal{rules[0].Principal})...)
		if err != nil {
			return err
		}
		return a.deleteACLs(ctx, slices.DeleteFunc(there, func(r access.Rule) bool { return !slices.Contains(rules, r) }), o)
	})
}

// aclRoleCommand completes cmd as a command that takes a role, a user and resource flags, and passes the role's
// ACLs to `do`.
func (a *App) aclRoleCommand(cmd *cobra.Command, do func(context.Context, []access.Rule, aclFlags) error) *cobra.Command {
	var o aclFlags
	cmd.Args = command.ArgRange(2, 2)
	cmd.ValidArgsFunction = func(_ *cobra.Command, args []string, _ string) (list []string, _ cobra.ShellCompDirective) {
		if len(args) == 0 {
			list = accessadmin.RoleNames()
		}
		return list, cobra.ShellCompDirectiveNoFileComp
	}
	cmd.RunE = command.Run(func(cmd *cobra.Command, args []string) error {
		rules, err := o.Names.Role(args[0], args[1])
		if err != nil {
			return err
		}
		return a.AskAfter(cmd, func(ctx context.Context, _ *kadm.Client) error {
			a.noteUnknownInACLs(ctx, rules)
			return do(ctx, rules, o)
		})
	})
	cmd.Flags().BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "show the ACLs, but change nothing")
	a.aclNameFlags(cmd, &o.Names)
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}
