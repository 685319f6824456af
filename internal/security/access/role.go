package access

import (
	"slices"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// Role is a kind of program, and stands for the rules that it needs.
type Role string

// The roles.
const (
	Producer Role = "producer" // writes to topics, also in transactions
	Consumer Role = "consumer" // reads topics as a member of groups
	Streams  Role = "streams"  // a Kafka Streams application; the group is its application.id
	Admin    Role = "admin"    // does everything with what is named, or with the whole cluster
)

// Roles lists them.
var Roles = []Role{Producer, Consumer, Streams, Admin}

// Name is the name in a rule, with how it is meant.
type Name struct {
	Pattern Pattern
	Text    string
}

// ParseName reads a name as people write it: orders is itself, orders-* is every name that
// begins so, and * is every name. A name that ends with a star is written with \* there.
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

// String is what ParseName reads.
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

// Rules are what somebody in the role needs for the topics, the groups and the transactional ids.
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
		allow(Topic, ofApplications(groups), All)
		allow(Group, groups, All)
		allow(TransactionalID, slices.Concat(ofApplications(groups), ids), Write)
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

// ofApplications are the names that Kafka Streams gives to the internal topics and the transactional
// ids of its applications: they begin with the application.id and a dash.
func ofApplications(applications []Name) []Name {
	out := make([]Name, len(applications))
	for i, n := range applications {
		out[i] = n
		if n.Pattern == Literal && n.Text != Wildcard {
			out[i] = Name{Prefixed, n.Text + "-"}
		}
	}
	return out
}
