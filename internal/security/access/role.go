package access

import (
	"slices"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// Role is a type of client application. It is shorthand for the ACLs that such an application needs.
type Role string

// These are the roles for which ACLs can be generated.
const (
	Producer Role = "producer" // writes to topics, with or without transactions
	Consumer Role = "consumer" // reads topics as a member of consumer groups
	Streams  Role = "streams"  // a Kafka Streams application, whose group is its application.id
	Admin    Role = "admin"    // has all permissions on the named resources, or on everything if none is named
)

// Roles lists all values of Role.
var Roles = []Role{Producer, Consumer, Streams, Admin}

// Name is the resource name of an ACL together with its pattern type.
type Name struct {
	Pattern Pattern
	Text    string
}

// ParseName parses a resource name as users write it: "orders" is a literal name, "orders-*" is a prefix, and "*"
// is the wildcard. A literal name that ends with a star is written with the ending \*.
func ParseName(text string) Name {
	rest, star := strings.CutSuffix(text, "*")
	escaped, isName := strings.CutSuffix(rest, `\`)
	switch {
	case !star || rest == "":
		return Name{Literal, text}
	case isName:
		return Name{Literal, escaped + "*"}
	}
	return Name{Prefixed, rest}
}

// String formats the name in the syntax that ParseName accepts.
func (n Name) String() string {
	rest, star := strings.CutSuffix(n.Text, "*")
	switch {
	case n.Pattern == Prefixed:
		return n.Text + "*"
	case star && rest != "":
		return rest + `\*`
	}
	return n.Text
}

// Rules returns the ACLs that the principal `who` needs to act in this role on the given topics, groups and
// transactional ids.
func (r Role) Rules(who kafka.Principal, topics, groups []Name, ids ...Name) []Rule {
	var rules []Rule
	allow := func(resource Resource, names []Name, operations ...Operation) {
		for _, n := range names {
			for _, op := range operations {
				rules = append(rules, Rule{resource, n.Pattern, n.Text, who, Wildcard, op, Allow})
			}
		}
	}
	switch r {
	case Producer:
		allow(Topic, topics, Write)
		allow(TransactionalID, ids, Write)
	case Consumer:
		allow(Topic, topics, Read)
		allow(Group, groups, Read)
	case Streams:
		allow(Topic, topics, Read, Write)
		allow(Topic, streamsPrefixes(groups), All)
		allow(Group, groups, All)
		allow(TransactionalID, slices.Concat(streamsPrefixes(groups), ids), Write)
	case Admin:
		if len(topics)+len(groups)+len(ids) == 0 {
			topics, groups = []Name{{Literal, Wildcard}}, []Name{{Literal, Wildcard}}
			allow(Cluster, []Name{{Literal, ClusterName}}, All)
			allow(TransactionalID, topics, All)
		}
		allow(Topic, topics, All)
		allow(Group, groups, All)
		allow(TransactionalID, ids, All)
	}
	return rules
}

// streamsPrefixes returns the name patterns of the internal topics and transactional ids of the given Kafka Streams
// applications. Those names begin with the application.id and a dash.
func streamsPrefixes(applications []Name) []Name {
	out := make([]Name, len(applications))
	for i, n := range applications {
		out[i] = n
		if n.Pattern == Literal && n.Text != Wildcard {
			out[i] = Name{Prefixed, n.Text + "-"}
		}
	}
	return out
}
