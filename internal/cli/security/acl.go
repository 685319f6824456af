package security

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

func (a *App) aclCommand() *cobra.Command {
	return command.Parent("acl", "Manage access rules: who may do what", []string{"acls"},
		a.aclGrantCommand(), a.aclRevokeCommand(), a.aclListCommand(), a.aclCreateCommand(), a.aclDeleteCommand(), a.aclReportCommand())
}

// aclNames are the resources that a command is about.
type aclNames struct {
	topics, groups, ids []string
	cluster             bool
}

const aclNamesHelp = `A name is one topic or group; orders-* is every name that begins with orders-, and
* is every name.`

func (a *App) aclNameFlags(cmd *cobra.Command, n *aclNames) {
	cmd.Flags().StringArrayVarP(&n.topics, "topic", "t", nil, "topic; may be repeated")
	cmd.Flags().StringArrayVarP(&n.groups, "group", "g", nil, "consumer group; may be repeated")
	_ = cmd.RegisterFlagCompletionFunc("topic", a.CompleteTopics)
	_ = cmd.RegisterFlagCompletionFunc("group", a.CompleteGroups)
	cmd.Flags().StringArrayVar(&n.ids, "transactional-id", nil, "transactional id of producers; may be repeated")
	_ = cmd.RegisterFlagCompletionFunc("transactional-id", cobra.NoFileCompletions)
}

func (a *App) aclResourceFlags(cmd *cobra.Command, n *aclNames) {
	a.aclNameFlags(cmd, n)
	cmd.Flags().BoolVar(&n.cluster, "cluster", false, "the cluster itself: its settings, rules and brokers")
}

// aclPlace is one resource that a command names.
type aclPlace struct {
	resource access.Resource
	name     access.Name
}

func (n aclNames) places() (list []aclPlace, err error) {
	for _, kind := range []struct {
		flag     string
		resource access.Resource
		names    []string
	}{{"--topic", access.Topic, n.topics}, {"--group", access.Group, n.groups}, {"--transactional-id", access.TransactionalID, n.ids}} {
		names, err := parseNames(kind.flag, kind.names)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			list = append(list, aclPlace{kind.resource, name})
		}
	}
	if n.cluster {
		list = append(list, aclPlace{access.Cluster, access.Name{Pattern: access.Literal, Text: access.ClusterName}})
	}
	return list, nil
}

func parseNames(flag string, texts []string) (names []access.Name, err error) {
	for _, text := range texts {
		if text == "" {
			return nil, command.Usagef("%s: the name is empty; * stands for every name", flag)
		}
		names = append(names, access.ParseName(text))
	}
	return names, nil
}

// principals are users as rules name them. Whoever writes User: means it.
func principals(users []string) (list []kafka.Principal, err error) {
	for _, user := range users {
		if user == "" || user == "User:" {
			return nil, command.Usagef("the name of the user is empty; * stands for everybody")
		}
		if !strings.HasPrefix(user, "User:") {
			user = "User:" + user
		}
		list = append(list, kafka.Principal(user))
	}
	return list, nil
}

// userArgument is what principals reads as that principal.
func userArgument(p kafka.Principal) string {
	short := strings.TrimPrefix(string(p), "User:")
	if short == "" || strings.HasPrefix(short, "-") || strings.HasPrefix(short, "User:") {
		return string(p)
	}
	return short
}

// aclRow is a rule as the commands print it, and what became of it.
type aclRow struct {
	Principal  string `json:"principal"`
	Permission string `json:"permission"`
	Operation  string `json:"operation"`
	Resource   string `json:"resource"`
	Name       string `json:"name"`
	Pattern    string `json:"pattern"`
	Host       string `json:"host"`
	Result     string `json:"result,omitempty"` // created, exists, deleted, would-..., failed
	Error      string `json:"error,omitempty"`
	// shown is the name as people write it.
	shown string
}

// aclWord is one of Kafka's names as a flag takes it.
func aclWord(name fmt.Stringer) string {
	return strings.ReplaceAll(strings.ToLower(name.String()), "_", "-")
}

func aclRowOf(r access.Rule, result string) aclRow {
	return aclRow{
		Principal:  string(r.Principal),
		Permission: aclWord(r.Permission),
		Operation:  aclWord(r.Operation),
		Resource:   aclWord(r.Resource),
		Name:       r.Name,
		Pattern:    aclWord(r.Pattern),
		Host:       r.Host,
		Result:     result,
		shown:      access.Name{Pattern: r.Pattern, Text: r.Name}.String(),
	}
}

func aclRows(rules []access.Rule, result string) []aclRow {
	rows := make([]aclRow, len(rules))
	for i, r := range rules {
		rows[i] = aclRowOf(r, result)
	}
	return rows
}

// joinRows joins rules that differ in their operation alone.
func joinRows(rows []aclRow) (joined []aclRow, operations map[aclRow][]string) {
	operations = map[aclRow][]string{}
	for _, r := range rows {
		operation := r.Operation
		r.Operation = ""
		if operations[r] == nil {
			joined = append(joined, r)
		}
		operations[r] = append(operations[r], operation)
	}
	return joined, operations
}

// aclTable has a line for rules that differ in their operation alone.
func aclTable(rows []aclRow) (header []any, grid [][]any) {
	header = []any{"USER", "MAY", "RESOURCE", "NAME", "FROM"}
	order, operations := joinRows(rows)
	for _, r := range order {
		may := strings.Join(operations[r], ", ")
		if r.Permission == "deny" {
			may = "not " + may
		}
		line := []any{command.Clean(strings.TrimPrefix(r.Principal, "User:")), may, r.Resource, command.Clean(r.shown), command.Clean(r.Host)}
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

// printACLs prints rules, and what failed on stderr.
func (a *App) printACLs(list []aclRow) error {
	rows := make([]any, len(list))
	var done []aclRow
	for i, r := range list {
		rows[i] = r
		if r.Error == "" {
			done = append(done, r)
		}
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
			a.Talk("error: %s %s %s on %s %s: %s", r.Permission, command.Clean(r.Principal), r.Operation, r.Resource, command.Clean(r.shown), r.Error)
		}
	}
	return command.Exit(command.ExitFailed)
}

const aclListLong = `List access rules. With a topic or group: the rules that apply to it, including those for
prefixes and for every name. With a user: the rules for that user and for everybody.`

func (a *App) aclListCommand() *cobra.Command {
	var n aclNames
	cmd := &cobra.Command{Use: "list [USER...]", Aliases: []string{"ls"}, Short: "List access rules", Long: aclListLong,
		ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast acl list\n" +
			"  holdfast acl list ann\n" +
			"  holdfast acl list --topic orders           everybody who may do something with it",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			who, err := principals(args)
			if err != nil {
				return err
			}
			places, err := n.places()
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

func (a *App) listACLs(ctx context.Context, who []kafka.Principal, places []aclPlace) error {
	rules, err := applying(ctx, a.Client, who, places)
	if err != nil {
		return err
	}
	for _, r := range rules {
		if why := r.WhyIdle(); why != "" {
			a.Talk("warning: the rule that %s can match no request: %s", r, why)
		}
	}
	return a.printACLs(aclRows(rules, ""))
}

// applying are the rules that apply to one of the users at one of the places; none of either stands for all.
func applying(ctx context.Context, cl *kgo.Client, who []kafka.Principal, places []aclPlace) ([]access.Rule, error) {
	filters := []access.Filter{access.Everything()}
	if len(places) > 0 {
		filters = nil
	}
	for _, p := range places {
		f := access.Everything()
		f.Resource, f.Name, f.Pattern = p.resource, &p.name.Text, access.Match
		if p.name.Pattern == access.Prefixed || p.name.Text == access.Wildcard {
			f.Pattern = p.name.Pattern // the rule itself
		}
		filters = append(filters, f)
	}
	rules, err := findACLs(ctx, cl, filters...)
	return slices.DeleteFunc(rules, func(r access.Rule) bool {
		return len(who) > 0 && r.Principal != access.Everybody && !slices.Contains(who, r.Principal)
	}), err
}

// findACLs asks for the rules that any of the filters chooses, sorted by user.
func findACLs(ctx context.Context, cl *kgo.Client, filters ...access.Filter) ([]access.Rule, error) {
	found := []access.Rule{}
	for _, f := range filters {
		q := kmsg.NewPtrDescribeACLsRequest()
		q.ResourceType, q.ResourcePatternType = kmsg.ACLResourceType(f.Resource), kmsg.ACLResourcePatternType(f.Pattern)
		q.ResourceName, q.Principal, q.Host = f.Name, (*string)(f.Principal), f.Host
		q.Operation, q.PermissionType = kmsg.ACLOperation(f.Operation), kmsg.ACLPermissionType(f.Permission)
		answer, err := q.RequestWith(ctx, cl)
		if err == nil {
			err = aclError(answer.ErrorCode, answer.ErrorMessage)
		}
		if err != nil {
			return nil, err
		}
		for _, r := range answer.Resources {
			for _, x := range r.ACLs {
				found = append(found, access.Rule{
					Resource:   access.Resource(r.ResourceType),
					Pattern:    access.Pattern(r.ResourcePatternType),
					Name:       r.ResourceName,
					Principal:  kafka.Principal(x.Principal),
					Host:       x.Host,
					Operation:  access.Operation(x.Operation),
					Permission: access.Permission(x.PermissionType),
				})
			}
		}
	}
	slices.SortFunc(found, func(x, y access.Rule) int { return cmp.Or(cmp.Compare(x.Principal, y.Principal), x.Compare(y)) })
	return slices.Compact(found), nil
}

// aclError is the answer's error in the broker's words.
func aclError(code int16, message *string) error {
	if err := kerr.ErrorForCode(code); err != nil {
		return &connect.Answered{Err: err, Message: command.Deref(message)}
	}
	return nil
}
