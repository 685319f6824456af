package security

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/ops/failure"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

// aclFlags holds the flags with which a command describes a set of ACLs.
type aclFlags struct {
	names       accessadmin.ACLNames
	allow, deny []string
	hosts       []string
	dryRun, yes bool
}

const operationsHelp = "all, read, write, create, delete, alter, describe, describe-configs or alter-configs"

func (a *App) aclRuleFlags(cmd *cobra.Command, o *aclFlags) {
	f := cmd.Flags()
	f.StringSliceVar(&o.allow, "allow", nil,
		"operations to allow: "+operationsHelp)
	f.StringSliceVar(&o.deny, "deny", nil, "operations to deny, whatever other ACLs allow")
	f.StringArrayVar(&o.hosts, "host", nil, "only from this IP address or network (10.0.0.0/8); may be repeated")
	f.BoolVar(&o.dryRun, "dry-run", false, "show the ACLs, but change nothing")
	for _, name := range []string{"allow", "deny"} {
		a.CompleteFlag(cmd, name, completeOperations)
	}
	a.CompleteFlag(cmd, "host", cobra.NoFileCompletions)
	a.aclResourceFlags(cmd, &o.names)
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

// aclAction is an ACL operation together with its permission type, allow or deny.
type aclAction struct {
	operation  access.Operation
	permission access.Permission
}

func (o aclFlags) actions() (list []aclAction, err error) {
	for _, words := range []struct {
		flag       string
		permission access.Permission
		operations []string
	}{{"--allow", access.Allow, o.allow}, {"--deny", access.Deny, o.deny}} {
		for _, word := range words.operations {
			op, ok := access.ParseOperation(word)
			if !ok || op < access.All {
				return nil, failure.Usagef("%s %s: unknown operation; expected "+operationsHelp, words.flag, word)
			}
			list = append(list, aclAction{op, words.permission})
		}
	}
	return list, nil
}

const aclCreateLong = `Create ACLs. A deny ACL takes precedence over every allow ACL. The permission to read, write, delete
or alter a resource includes the permission to describe it.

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
			rules, err := o.rules(args)
			if err != nil {
				return err
			}
			return a.Ask(cmd, func(ctx context.Context, _ *kadm.Client) error {
				if o.dryRun {
					return a.printACLs(accessadmin.ACLRows(rules, "would-create"))
				}
				return a.CreateACLs(ctx, rules)
			})
		})}
	a.aclRuleFlags(cmd, &o)
	return cmd
}

// rules returns one ACL for each combination of the given users and the flags' resources, operations and hosts.
func (o aclFlags) rules(users []string) (rules []access.Rule, err error) {
	who, err := accessadmin.Principals(users)
	if err != nil {
		return nil, err
	}
	places, err := o.names.Resources()
	if err != nil {
		return nil, err
	}
	operations, err := o.actions()
	if err != nil {
		return nil, err
	}
	switch {
	case len(operations) == 0:
		return nil, failure.Usagef("say what the user may do: --allow read, for example")
	case len(places) == 0:
		return nil, failure.Usagef("say on what: --topic, --group, --transactional-id, --subject or --cluster")
	}
	hosts := o.hosts
	if len(hosts) == 0 {
		hosts = []string{access.Wildcard}
	}
	for _, principal := range who {
		for _, p := range places {
			for _, x := range operations {
				for _, host := range hosts {
					rules = append(rules, access.Rule{
						Resource:   p.Resource,
						Pattern:    p.Name.Pattern,
						Name:       p.Name.Text,
						Principal:  principal,
						Host:       host,
						Operation:  x.operation,
						Permission: x.permission,
					})
				}
			}
		}
	}
	return rules, nil
}

// CreateACLs creates the ACLs and prints the result for each.
func (a *App) CreateACLs(ctx context.Context, rules []access.Rule) error {
	refusals, err := createRules(ctx, a.Client, rules)
	if err != nil {
		return err
	}
	list := accessadmin.ACLRows(rules, "created")
	noteRefused(list, refusals)
	return a.printACLs(list)
}

// createRules sends CreateAcls and returns the broker's error for each ACL, nil for those that were created.
func createRules(ctx context.Context, cl *kgo.Client, rules []access.Rule) ([]error, error) {
	q := kmsg.NewPtrCreateACLsRequest()
	for _, r := range rules {
		q.Creations = append(q.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType:        kmsg.ACLResourceType(r.Resource),
			ResourcePatternType: kmsg.ACLResourcePatternType(r.Pattern),
			ResourceName:        r.Name,
			Principal:           string(r.Principal),
			Host:                r.Host,
			Operation:           kmsg.ACLOperation(r.Operation),
			PermissionType:      kmsg.ACLPermissionType(r.Permission),
		})
	}
	answer, err := q.RequestWith(ctx, cl)
	if err != nil {
		return nil, err
	}
	return refusalsOf(rules, answer.Results,
		func(r *kmsg.CreateACLsResponseResult) error { return accessadmin.ACLError(r.ErrorCode, r.ErrorMessage) })
}

func refusalsOf[Answer any](rules []access.Rule, answers []Answer, refusal func(*Answer) error) (list []error, err error) {
	if len(answers) != len(rules) {
		return nil, fmt.Errorf("the broker answered for %d of %d ACLs", len(answers), len(rules))
	}
	for i := range answers {
		list = append(list, refusal(&answers[i]))
	}
	return list, nil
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
			choose, err := o.matcher(who)
			if err != nil {
				return err
			}
			if choose == nil && !all {
				return failure.Usagef("say which ACLs: a user, --topic, --group, --allow, --deny or --host; --all deletes every ACL")
			}
			return a.AskAfter(cmd, func(ctx context.Context, _ *kadm.Client) error {
				rules, err := accessadmin.FindACLs(ctx, a.Client, filtersFor(who)...)
				if err != nil {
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

// filtersFor returns filters that match all ACLs of the given principals, or every ACL if there are none.
func filtersFor(who []kafka.Principal) []access.Filter {
	if len(who) == 0 {
		return []access.Filter{access.Everything()}
	}
	filters := make([]access.Filter, len(who))
	for i := range who {
		filters[i] = access.Everything()
		filters[i].Principal = &who[i]
	}
	return filters
}

// matcher returns a function that reports whether an ACL matches the flags and principals. It returns nil if no
// criterion was given.
func (o aclFlags) matcher(who []kafka.Principal) (func(access.Rule) bool, error) {
	places, err := o.names.Resources()
	if err != nil {
		return nil, err
	}
	operations, err := o.actions()
	if err != nil {
		return nil, err
	}
	if len(who)+len(places)+len(operations)+len(o.hosts) == 0 {
		return nil, nil
	}
	return func(r access.Rule) bool {
		return (len(who) == 0 || slices.Contains(who, r.Principal)) && (len(o.hosts) == 0 || slices.Contains(o.hosts, r.Host)) &&
			(len(places) == 0 || slices.Contains(places,
				accessadmin.ACLResource{Resource: r.Resource, Name: access.Name{Pattern: r.Pattern, Text: r.Name}})) &&
			(len(operations) == 0 || slices.Contains(operations, aclAction{r.Operation, r.Permission}))
	}, nil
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
	if err := a.Confirm(o.yes, fmt.Sprintf("%d ACL(s) on %s will be deleted.", len(rules), a.Target)); err != nil {
		return err
	}
	list := accessadmin.ACLRows(rules, "deleted")
	for first := 0; first < len(rules); first += deletionsMax {
		last := min(first+deletionsMax, len(rules))
		refusals, err := deleteRules(ctx, a.Client, rules[first:last])
		if err != nil {
			return err
		}
		noteRefused(list[first:last], refusals)
	}
	return a.printACLs(list)
}

// deletionsMax is the most ACLs deleted by one request, because brokers limit the size of requests.
const deletionsMax = 5_000

// deleteRules sends DeleteAcls and returns the broker's error for each ACL, nil for those that were deleted.
func deleteRules(ctx context.Context, cl *kgo.Client, rules []access.Rule) ([]error, error) {
	q := kmsg.NewPtrDeleteACLsRequest()
	for i := range rules {
		r := &rules[i]
		q.Filters = append(q.Filters, kmsg.DeleteACLsRequestFilter{
			ResourceType:        kmsg.ACLResourceType(r.Resource),
			ResourcePatternType: kmsg.ACLResourcePatternType(r.Pattern),
			ResourceName:        &r.Name,
			Principal:           (*string)(&r.Principal),
			Host:                &r.Host,
			Operation:           kmsg.ACLOperation(r.Operation),
			PermissionType:      kmsg.ACLPermissionType(r.Permission),
		})
	}
	answer, err := q.RequestWith(ctx, cl)
	if err != nil {
		return nil, err
	}
	return refusalsOf(rules, answer.Results,
		func(r *kmsg.DeleteACLsResponseResult) error { return accessadmin.ACLError(r.ErrorCode, r.ErrorMessage) })
}

// showACLs prints a table of ACLs to stderr, ahead of a confirmation prompt.
func (a *App) showACLs(rules []access.Rule) error {
	out := a.Streams.Out
	a.Streams.Out = a.Streams.Err
	defer func() { a.Streams.Out = out }()
	return a.Grid(aclTable(accessadmin.ACLRows(rules, "")))
}
