package accessadmin

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

// ACLSpec describes a set of ACLs by their resources, operations and hosts, as a user writes them.
type ACLSpec struct {
	Names       ACLNames
	Allow, Deny []string // Allow and Deny hold operations, such as "read".
	Hosts       []string
}

// OperationsHelp lists the common operations of an ACL, for help texts and errors.
const OperationsHelp = "all, read, write, create, delete, alter, describe, describe-configs or alter-configs"

// aclAction is an ACL operation together with its permission type, allow or deny.
type aclAction struct {
	operation  access.Operation
	permission access.Permission
}

func (o ACLSpec) actions() (list []aclAction, err error) {
	for _, words := range []struct {
		flag       string
		permission access.Permission
		operations []string
	}{{"--allow", access.Allow, o.Allow}, {"--deny", access.Deny, o.Deny}} {
		for _, word := range words.operations {
			op, ok := access.ParseOperation(word)
			if !ok || op < access.All {
				return nil, failure.Usagef("%s %s: unknown operation; expected "+OperationsHelp, words.flag, word)
			}
			list = append(list, aclAction{op, words.permission})
		}
	}
	return list, nil
}

// Rules returns one ACL for each combination of the given users and the spec's resources, operations and hosts.
func (o ACLSpec) Rules(users []string) (rules []access.Rule, err error) {
	who, err := Principals(users)
	if err != nil {
		return nil, err
	}
	places, err := o.Names.Resources()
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
	hosts := o.Hosts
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

// Matcher returns a function that reports whether an ACL matches the spec and principals. It returns nil if no
// criterion was given.
func (o ACLSpec) Matcher(who []kafka.Principal) (func(access.Rule) bool, error) {
	places, err := o.Names.Resources()
	if err != nil {
		return nil, err
	}
	operations, err := o.actions()
	if err != nil {
		return nil, err
	}
	if len(who)+len(places)+len(operations)+len(o.Hosts) == 0 {
		return nil, nil
	}
	return func(r access.Rule) bool {
		return (len(who) == 0 || slices.Contains(who, r.Principal)) && (len(o.Hosts) == 0 || slices.Contains(o.Hosts, r.Host)) &&
			(len(places) == 0 || slices.Contains(places,
				ACLResource{Resource: r.Resource, Name: access.Name{Pattern: r.Pattern, Text: r.Name}})) &&
			(len(operations) == 0 || slices.Contains(operations, aclAction{r.Operation, r.Permission}))
	}, nil
}

// FiltersFor returns filters that match all ACLs of the given principals, or every ACL if there are none.
func FiltersFor(who []kafka.Principal) []access.Filter {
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

// CreateACLs sends CreateAcls and returns the broker's error for each ACL, nil for those that were created.
func CreateACLs(ctx context.Context, cl *kgo.Client, rules []access.Rule) ([]error, error) {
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
		func(r *kmsg.CreateACLsResponseResult) error { return ACLError(r.ErrorCode, r.ErrorMessage) })
}

func refusalsOf[Answer any](rules []access.Rule, answers []Answer, refusal func(*Answer) error) (list []error, err error) {
	if len(answers) != len(rules) {
		return nil, fmt.Errorf("the broker answered for %d of %s", len(answers), units.Plural(len(rules), "ACL"))
	}
	for i := range answers {
		list = append(list, refusal(&answers[i]))
	}
	return list, nil
}

// DeletionsMax is the most ACLs deleted by one request, because brokers limit the size of requests.
const DeletionsMax = 5_000

// DeleteACLs sends DeleteAcls and returns the broker's error for each ACL, nil for those that were deleted.
func DeleteACLs(ctx context.Context, cl *kgo.Client, rules []access.Rule) ([]error, error) {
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
		func(r *kmsg.DeleteACLsResponseResult) error { return ACLError(r.ErrorCode, r.ErrorMessage) })
}

// MissingACLs returns those of `rules` that the cluster does not have yet.
func MissingACLs(ctx context.Context, cl *kgo.Client, rules []access.Rule) ([]access.Rule, error) {
	var who []kafka.Principal
	for _, r := range rules {
		who = append(who, r.Principal)
	}
	there, err := FindACLs(ctx, cl, FiltersFor(slices.Compact(who))...)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(rules), func(r access.Rule) bool { return slices.Contains(there, r) }), nil
}
