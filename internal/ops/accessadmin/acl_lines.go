package accessadmin

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/security/access"
)

// ACLFilter selects ACLs by user and resource names, written as for `acl list`. The zero value selects all ACLs.
type ACLFilter struct{ Users, Topics, Groups, TransactionalIDs []string }

// ACLLine is a group of ACLs that differ only in their operation, formatted as the commands print them.
type ACLLine struct {
	User       string // User is "*" for all users, and Group:NAME for a group of users.
	Denies     bool
	Operations []string
	Resource   string
	Name       string // Name ends in "*" for a prefix, as in "orders-*".
	Host       string
	// Idle, if not empty, explains why these ACLs can never match a request.
	Idle string
	// First is the first ACL of the line. The others differ from it only in their operation.
	First access.Rule
}

// ACLLines returns the ACLs that match a filter, merged into lines and sorted by user.
func ACLLines(ctx context.Context, cl *kgo.Client, c ACLFilter) (lines []ACLLine, err error) {
	who, err := Principals(c.Users)
	if err != nil {
		return nil, err
	}
	places, err := ACLNames{Topics: c.Topics, Groups: c.Groups, Ids: c.TransactionalIDs}.Resources()
	if err != nil {
		return nil, err
	}
	rules, err := MatchingACLs(ctx, cl, who, places)
	if err != nil {
		return nil, err
	}
	return LinesOf(rules), nil
}

// LinesOf merges the ACLs that differ only in their operation into lines.
func LinesOf(rules []access.Rule) (lines []ACLLine) {
	rows, first := ACLRows(rules, ""), map[ACLRow]access.Rule{}
	for i, r := range slices.Backward(rows) {
		r.Operation = ""
		first[r] = rules[i]
	}
	joined, operations := JoinRows(rows)
	for _, r := range joined {
		lines = append(lines, ACLLine{User: ShownName(first[r].Principal), Denies: r.Permission == "deny",
			Operations: operations[r], Resource: r.Resource, Name: r.Shown, Host: r.Host, Idle: first[r].WhyUnmatchable(), First: first[r]})
	}
	return lines
}
