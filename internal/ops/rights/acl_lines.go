package rights

import (
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// RuleChoice is what acl list takes: users, and names as people write them. Its zero value chooses every rule.
type RuleChoice struct{ Users, Topics, Groups, TransactionalIDs []string }

// RuleLine is the rules that differ in their operation alone, in the words of the commands.
type RuleLine struct {
	User       string // * is everybody
	Denies     bool
	Operations []string
	Resource   string
	Name       string // orders-* is a prefix
	Host       string
	// Idle says why they can match no request; empty: they can.
	Idle string
}

// RuleLines are the rules that apply to a choice, by user.
func RuleLines(ctx context.Context, cl *kgo.Client, c RuleChoice) (lines []RuleLine, err error) {
	who, err := Principals(c.Users)
	if err != nil {
		return nil, err
	}
	places, err := ACLNames{Topics: c.Topics, Groups: c.Groups, Ids: c.TransactionalIDs}.Places()
	if err != nil {
		return nil, err
	}
	rules, err := Applying(ctx, cl, who, places)
	if err != nil {
		return nil, err
	}
	rows, idle := ACLRows(rules, ""), map[ACLRow]string{}
	for i, r := range rows {
		r.Operation = ""
		idle[r] = rules[i].WhyIdle()
	}
	joined, operations := JoinRows(rows)
	for _, r := range joined {
		lines = append(lines, RuleLine{User: strings.TrimPrefix(r.Principal, "User:"), Denies: r.Permission == "deny",
			Operations: operations[r], Resource: r.Resource, Name: r.Shown, Host: r.Host, Idle: idle[r]})
	}
	return lines, nil
}
