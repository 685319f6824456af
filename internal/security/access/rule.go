package access

import (
	"cmp"
	"fmt"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// Resource is a kind of resource. The numbers are the protocol's, here and below.
type Resource int8

// The kinds of resources. AnyResource is only for filters.
const (
	AnyResource     Resource = 1
	Topic           Resource = 2
	Group           Resource = 3
	Cluster         Resource = 4
	TransactionalID Resource = 5
	DelegationToken Resource = 6
	User            Resource = 7
)

// ClusterName is the name of the one resource of kind Cluster.
const ClusterName = "kafka-cluster"

// Pattern says how a rule's name is compared with that of a resource.
type Pattern int8

// The patterns. AnyPattern and Match are only for filters: Match finds every rule that
// applies to a resource.
const (
	AnyPattern Pattern = 1
	Match      Pattern = 2
	Literal    Pattern = 3 // the name itself, or Wildcard
	Prefixed   Pattern = 4 // every name that begins so
)

// Wildcard stands for every name in a literal rule, and for every host.
const Wildcard = "*"

// Everybody is the principal of rules that apply to every user.
const Everybody kafka.Principal = "User:*"

// Operation is what somebody wants to do.
type Operation int8

// The operations. AnyOperation is only for filters, All only for rules.
const (
	AnyOperation    Operation = 1
	All             Operation = 2
	Read            Operation = 3
	Write           Operation = 4
	Create          Operation = 5
	Delete          Operation = 6
	Alter           Operation = 7
	Describe        Operation = 8
	ClusterAction   Operation = 9
	DescribeConfigs Operation = 10
	AlterConfigs    Operation = 11
	IdempotentWrite Operation = 12
	CreateTokens    Operation = 13
	DescribeTokens  Operation = 14
	TwoPhaseCommit  Operation = 15
)

// Permission says whether a rule allows or denies.
type Permission int8

// The permissions. AnyPermission is only for filters.
const (
	AnyPermission Permission = 1
	Deny          Permission = 2
	Allow         Permission = 3
)

// Rule allows or denies one operation on the resources that it names.
type Rule struct {
	Resource   Resource        `json:"Resource"`
	Pattern    Pattern         `json:"Pattern"` // Literal or Prefixed
	Name       string          `json:"Name"`
	Principal  kafka.Principal `json:"Principal"` // with its type: User:alice
	Host       string          `json:"Host"`      // an address, a network, or Wildcard
	Operation  Operation       `json:"Operation"`
	Permission Permission      `json:"Permission"`
}

// String is one line.
func (r Rule) String() string {
	verb := "allows"
	if r.Permission == Deny {
		verb = "denies"
	}
	return fmt.Sprintf("%s %q from %q %s on %s %q (%s)", verb, string(r.Principal), r.Host, r.Operation, r.Resource, r.Name, r.Pattern)
}

// Compare orders rules, for lists that are the same wherever they are made.
func (r Rule) Compare(other Rule) int {
	return cmp.Or(
		cmp.Compare(r.Resource, other.Resource),
		cmp.Compare(r.Pattern, other.Pattern),
		strings.Compare(r.Name, other.Name),
		strings.Compare(string(r.Principal), string(other.Principal)),
		strings.Compare(r.Host, other.Host),
		cmp.Compare(r.Operation, other.Operation),
		cmp.Compare(r.Permission, other.Permission),
	)
}

// IsValid reports whether every field has a value that a rule can have.
func (r Rule) IsValid() bool {
	return r.Resource >= Topic && r.Resource <= User && (r.Pattern == Literal || r.Pattern == Prefixed) && r.Name != "" &&
		r.Principal != "" && r.Host != "" && r.Operation >= All && r.Operation <= TwoPhaseCommit &&
		(r.Permission == Deny || r.Permission == Allow)
}
