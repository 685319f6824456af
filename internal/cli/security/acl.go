package security

import (
	"context"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/ops/display"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/schema"
)

func (a *App) aclCommand() *cobra.Command {
	return command.Parent("acl", "Manage ACLs: who may do what", []string{"acls"},
		a.aclGrantCommand(), a.aclRevokeCommand(), a.aclListCommand(), a.aclCreateCommand(), a.aclDeleteCommand(), a.aclReportCommand())
}

const aclNamesHelp = `USER is the name of a user, or Group:NAME for all users whose token lists the group NAME.

A name is one topic or group; orders-* is every name that begins with orders-, and
* is every name. --subject NAME names a subject of the schema registry, and is stored as the topic
name /subjects/NAME. The ACLs of the topic T already apply to the subjects T-key and T-value.`

func (a *App) aclNameFlags(cmd *cobra.Command, n *accessadmin.ACLNames) {
	cmd.Flags().StringArrayVarP(&n.Topics, "topic", "t", nil, "topic; may be repeated")
	cmd.Flags().StringArrayVarP(&n.Groups, "group", "g", nil, "consumer group; may be repeated")
	a.CompleteFlag(cmd, "topic", a.CompleteTopics)
	a.CompleteFlag(cmd, "group", a.CompleteGroups)
	cmd.Flags().StringArrayVar(&n.Ids, "transactional-id", nil, "transactional id of producers; may be repeated")
	a.CompleteFlag(cmd, "transactional-id", cobra.NoFileCompletions)
	cmd.Flags().StringArrayVar(&n.Subjects, "subject", nil, "subject of the schema registry; may be repeated")
	a.CompleteFlag(cmd, "subject", cobra.NoFileCompletions)
}

func (a *App) aclResourceFlags(cmd *cobra.Command, n *accessadmin.ACLNames) {
	a.aclNameFlags(cmd, n)
	cmd.Flags().BoolVar(&n.Cluster, "cluster", false, "the cluster itself: its settings, ACLs and brokers")
}

// aclTable builds the table of ACLs. ACLs that differ only in their operation share one row.
func aclTable(rows []accessadmin.ACLRow) (header []any, grid [][]any) {
	header = []any{"USER", "MAY", "RESOURCE", "NAME", "FROM"}
	order, operations := accessadmin.JoinRows(rows)
	for _, r := range order {
		may := strings.Join(operations[r], ", ")
		if r.Permission == "deny" {
			may = "not " + may
		}
		who := accessadmin.ShownName(kafka.Principal(r.Principal))
		line := []any{display.Clean(who), may, r.Resource, display.Clean(r.Shown), display.Clean(r.Host)}
		if r.Result != "" {
			line = append(line, r.Result)
		}
		grid = append(grid, line)
	}
	if len(rows) > 0 && rows[0].Result != "" {
		header = append(header, "RESULT")
	}
	return header, grid
}

// printACLs prints the ACLs to stdout, and the errors of failed ones to stderr. It returns a failure status if any
// failed.
func (a *App) printACLs(list []accessadmin.ACLRow) error {
	rows := make([]any, len(list))
	var done []accessadmin.ACLRow
	for i, r := range list {
		rows[i] = r
		if r.Error == "" {
			done = append(done, r)
		}
	}
	if warning := accessadmin.MisspelledGroupWarning(done); warning != "" {
		a.Talk("warning: %s", warning)
	}
	err := a.Print(command.Listing{Value: list, Rows: rows, Text: func(bool) error {
		if len(done) == 0 && len(list) > 0 {
			return nil
		}
		return a.Grid(aclTable(done))
	}})
	if err != nil || len(done) == len(list) {
		return err
	}
	for _, r := range list {
		if r.Error != "" {
			a.Talk("error: %s %s %s on %s %s: %s", r.Permission, display.Clean(r.Principal), r.Operation, r.Resource, display.Clean(r.Shown), r.Error)
		}
	}
	return command.Exit(command.ExitFailed)
}

const aclListLong = `With a topic or group, list the ACLs that apply to it, including prefixed and wildcard ACLs. With a
user, list the ACLs for that user and for all users. Only a token says which groups a user is in, so
add each Group:NAME whose ACLs you want to see.`

func (a *App) aclListCommand() *cobra.Command {
	var n accessadmin.ACLNames
	cmd := &cobra.Command{Use: "list [USER...]", Aliases: []string{"ls"}, Short: "List ACLs", Long: aclListLong,
		ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast acl list\n" +
			"  holdfast acl list ann\n" +
			"  holdfast acl list Group:payments\n" +
			"  holdfast acl list --topic orders           everybody who may do something with it",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			who, err := accessadmin.Principals(args)
			if err != nil {
				return err
			}
			for _, subject := range n.Subjects { // The ACLs of a subject's topic also apply to the subject.
				if topic := schema.TopicOf(subject); topic != "" {
					n.Topics = append(n.Topics, topic)
				}
			}
			places, err := n.Resources()
			if err != nil {
				return err
			}
			return a.Ask(cmd, func(ctx context.Context, _ *kadm.Client) error { return a.listACLs(ctx, who, places) })
		})}
	a.aclResourceFlags(cmd, &n)
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (a *App) listACLs(ctx context.Context, who []kafka.Principal, places []accessadmin.ACLResource) error {
	rules, err := accessadmin.MatchingACLs(ctx, a.Client, who, places)
	if err != nil {
		return err
	}
	for _, r := range rules {
		if why := r.WhyUnmatchable(); why != "" {
			a.Talk("warning: the ACL that %s can match no request: %s", r, why)
		}
	}
	return a.printACLs(accessadmin.ACLRows(rules, ""))
}
