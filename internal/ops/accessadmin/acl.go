package accessadmin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

// ACLNames holds the resource names given to an ACL command.
type ACLNames struct {
	Topics, Groups, Ids []string
	Subjects            []string // Subjects are subjects of the schema registry.
	Cluster             bool
}

// ACLResource is one resource, by type and name pattern, that an ACL command names.
type ACLResource struct {
	Resource access.Resource
	Name     access.Name
}

func (n ACLNames) Resources() (list []ACLResource, err error) {
	for _, kind := range []struct {
		flag     string
		resource access.Resource
		names    []string
	}{{"--topic", access.Topic, n.Topics}, {"--group", access.Group, n.Groups}, {"--transactional-id", access.TransactionalID, n.Ids}} {
		names, err := parseNames(kind.flag, kind.names)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			list = append(list, ACLResource{kind.resource, name})
		}
	}
	subjects, err := n.subjectNames()
	if err != nil {
		return nil, err
	}
	for _, name := range subjects {
		list = append(list, ACLResource{access.Topic, name})
	}
	if n.Cluster {
		list = append(list, ACLResource{access.Cluster, access.Name{Pattern: access.Literal, Text: access.ClusterName}})
	}
	return list, nil
}

// subjectNames returns the names of the topic ACLs that apply to n.Subjects.
func (n ACLNames) subjectNames() ([]access.Name, error) {
	names, err := parseNames("--subject", n.Subjects)
	for i := range names {
		names[i] = names[i].ForSubjects()
	}
	return names, err
}

func parseNames(flag string, texts []string) (names []access.Name, err error) {
	for _, text := range texts {
		if text == "" {
			return nil, failure.Usagef("%s: the name is empty; * stands for every name", flag)
		}
		names = append(names, access.ParseName(text))
	}
	return names, nil
}

// Principals converts the names of users and of groups to principals. A name gets the prefix "User:" unless it
// already begins with "User:" or "Group:".
func Principals(users []string) (list []kafka.Principal, err error) {
	for _, user := range users {
		if user == "" || user == "User:" {
			return nil, failure.Usagef("the name of the user is empty; * stands for everybody")
		}
		if user == access.GroupPrefix {
			return nil, failure.Usagef("the name of the group is empty; write Group:NAME")
		}
		if access.IsGroup(kafka.Principal(user)) {
			list = append(list, kafka.Principal(user))
		} else {
			list = append(list, UserPrincipal(user))
		}
	}
	return list, nil
}

// UserPrincipal returns the principal of a user, even if the user's name begins with "Group:". The name may already
// have the prefix "User:".
func UserPrincipal(name string) kafka.Principal {
	return kafka.Principal("User:" + strings.TrimPrefix(name, "User:"))
}

// ShownName returns a principal as tables show it: a user's without "User:", unless the rest would look like a group
// or like another user. Principals converts the result back to p.
func ShownName(p kafka.Principal) string {
	short := strings.TrimPrefix(string(p), "User:")
	if looksLikeGroup(short) || strings.HasPrefix(short, "User:") {
		return string(p)
	}
	return short
}

// looksLikeGroup reports whether a user's name begins with "Group:" in upper or lower case.
func looksLikeGroup(name string) bool {
	return strings.HasPrefix(strings.ToLower(name), strings.ToLower(access.GroupPrefix))
}

// MisspelledGroupWarning returns a warning if an ACL is for a user whose name looks like a group, such as
// group:payments. Otherwise it returns "".
func MisspelledGroupWarning(rows []ACLRow) string {
	for _, r := range rows {
		name, isUser := strings.CutPrefix(r.Principal, "User:")
		if isUser && looksLikeGroup(name) && !strings.HasPrefix(name, access.GroupPrefix) {
			return fmt.Sprintf("%q names a user, so its ACLs apply to no group. For the group, write %q.", r.Principal,
				access.GroupPrefix+name[len(access.GroupPrefix):])
		}
	}
	return ""
}

// UserArgument returns the shortest safe command-line argument that Principals converts back to p.
func UserArgument(p kafka.Principal) string {
	short := ShownName(p)
	if short == "" || strings.HasPrefix(short, "-") {
		return string(p)
	}
	return short
}

// ACLRow is one ACL as the commands print it, with the result of the operation on it.
type ACLRow struct {
	Principal  string `json:"principal"`
	Permission string `json:"permission"`
	Operation  string `json:"operation"`
	Resource   string `json:"resource"`
	Name       string `json:"name"`
	Pattern    string `json:"pattern"`
	Host       string `json:"host"`
	Result     string `json:"result,omitempty"` // Result is created, exists, deleted, failed, or "would-..." for a dry run.
	Error      string `json:"error,omitempty"`
	// Shown is the resource name as users write it, such as "orders-*" for a prefix.
	Shown string `json:"Shown"`
}

// ACLWord converts a Kafka enum name to the form used in flags, such as DESCRIBE_CONFIGS to "describe-configs".
func ACLWord(name fmt.Stringer) string {
	return strings.ReplaceAll(strings.ToLower(name.String()), "_", "-")
}

func aclRowOf(r access.Rule, result string) ACLRow {
	return ACLRow{
		Principal:  string(r.Principal),
		Permission: ACLWord(r.Permission),
		Operation:  ACLWord(r.Operation),
		Resource:   ACLWord(r.Resource),
		Name:       r.Name,
		Pattern:    ACLWord(r.Pattern),
		Host:       r.Host,
		Result:     result,
		Shown:      access.Name{Pattern: r.Pattern, Text: r.Name}.String(),
	}
}

func ACLRows(rules []access.Rule, result string) []ACLRow {
	rows := make([]ACLRow, len(rules))
	for i, r := range rules {
		rows[i] = aclRowOf(r, result)
	}
	return rows
}

// JoinRows merges rows that differ only in their operation. It returns the merged rows and the operations of each.
func JoinRows(rows []ACLRow) (joined []ACLRow, operations map[ACLRow][]string) {
	operations = map[ACLRow][]string{}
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

// MatchingACLs returns the ACLs that apply to any of the principals `who` on any of the resources `places`. An
// empty list matches all principals or all resources.
func MatchingACLs(ctx context.Context, cl *kgo.Client, who []kafka.Principal, places []ACLResource) ([]access.Rule, error) {
	filters := []access.Filter{access.Everything()}
	if len(places) > 0 {
		filters = nil
	}
	for _, p := range places {
		f := access.Everything()
		f.Resource, f.Name, f.Pattern = p.Resource, &p.Name.Text, access.Match
		if p.Name.Pattern == access.Prefixed || p.Name.Text == access.Wildcard {
			f.Pattern = p.Name.Pattern // For a prefix or wildcard, find only ACLs with exactly that pattern.
		}
		filters = append(filters, f)
	}
	rules, err := FindACLs(ctx, cl, filters...)
	return slices.DeleteFunc(rules, func(r access.Rule) bool {
		return len(who) > 0 && r.Principal != access.Everybody && !slices.Contains(who, r.Principal)
	}), err
}

// FindACLs returns the ACLs that match any of the filters, sorted by principal and without duplicates.
func FindACLs(ctx context.Context, cl *kgo.Client, filters ...access.Filter) ([]access.Rule, error) {
	found := []access.Rule{}
	for _, f := range filters {
		q := kmsg.NewPtrDescribeACLsRequest()
		q.ResourceType, q.ResourcePatternType = kmsg.ACLResourceType(f.Resource), kmsg.ACLResourcePatternType(f.Pattern)
		q.ResourceName, q.Principal, q.Host = f.Name, (*string)(f.Principal), f.Host
		q.Operation, q.PermissionType = kmsg.ACLOperation(f.Operation), kmsg.ACLPermissionType(f.Permission)
		answer, err := q.RequestWith(ctx, cl)
		if err == nil {
			err = ACLError(answer.ErrorCode, answer.ErrorMessage)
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

// ACLError converts a response's error code and message into an error. It returns nil for the code 0.
func ACLError(code int16, message *string) error {
	if err := kerr.ErrorForCode(code); err != nil {
		return &ops.BrokerError{Err: err, Message: display.Deref(message)}
	}
	return nil
}
