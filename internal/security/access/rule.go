package access

import (
	"cmp"
	"fmt"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// Resource is an ACL resource type. Like the other enums in this file, it uses the codes of the Kafka protocol.
type Resource int8

// These are the ACL resource types. AnyResource is valid only in filters.
const (
	AnyResource     Resource = 1
	Topic           Resource = 2
	Group           Resource = 3
	Cluster         Resource = 4
	TransactionalID Resource = 5
	DelegationToken Resource = 6
	User            Resource = 7
)

// ClusterName is the name of the only resource of type Cluster.
const ClusterName = "kafka-cluster"

// Pattern is an ACL pattern type, which says how the ACL's name is compared with a resource's name.
type Pattern int8

// These are the ACL pattern types. AnyPattern and Match are valid only in filters. Match selects every ACL that
// applies to the named resource.
const (
	AnyPattern Pattern = 1
	Match      Pattern = 2
	Literal    Pattern = 3 // matches the exact name, or all names if the name is Wildcard
	Prefixed   Pattern = 4 // matches every name with this prefix
)

// Wildcard matches every resource name in a literal ACL, and every host.
const Wildcard = "*"

// Everybody is the wildcard principal, whose ACLs apply to every user.
const Everybody kafka.Principal = "User:*"

// Operation is the operation that an ACL allows or denies.
type Operation int8

// These are the ACL operations. AnyOperation is valid only in filters. All is used in ACLs, and never in
// authorization requests.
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

// Permission is an ACL permission type: allow or deny.
type Permission int8

// These are the ACL permission types. AnyPermission is valid only in filters.
const (
	AnyPermission Permission = 1
	Deny          Permission = 2
	Allow         Permission = 3
)

// Rule is one ACL. It allows or denies a principal one operation on the matching resources.
type Rule struct {
	Resource   Resource        `json:"Resource"`
	Pattern    Pattern         `json:"Pattern"` // Literal or Prefixed
	Name       string          `json:"Name"`
	Principal  kafka.Principal `json:"Principal"` // includes the principal type, as in User:alice
	Host       string          `json:"Host"`      // an IP address, a CIDR network, or Wildcard
	Operation  Operation       `json:"Operation"`
	Permission Permission      `json:"Permission"`
}

// String describes the ACL in one line.
func (r Rule) String() string {
	verb := "allows"
	if r.Permission == Deny {
		verb = "denies"
	}
	return fmt.Sprintf("%s %q from %q %s on %s %q (%s)", verb, string(r.Principal), r.Host, r.Operation, r.Resource, r.Name, r.Pattern)
}

// Compare defines a total order on ACLs, so that every broker lists them in the same order.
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

// IsValid reports whether every field has a value that is allowed in an ACL. Empty strings and filter-only values
// are invalid.
func (r Rule) IsValid() bool {
	return r.Resource >= Topic && r.Resource <= User && (r.Pattern == Literal || r.Pattern == Prefixed) && r.Name != "" &&
		r.Principal != "" && r.Host != "" && r.Operation >= All && r.Operation <= TwoPhaseCommit &&
		(r.Permission == Deny || r.Permission == Allow)
}
