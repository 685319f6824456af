package access_test

import (
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

func rule(p access.Permission, who kafka.Principal, op access.Operation, pattern access.Pattern, name string) access.Rule {
	return access.Rule{Resource: access.Topic, Pattern: pattern, Name: name, Principal: who,
		Host: access.Wildcard, Operation: op, Permission: p}
}

// One case for each rule of Kafka's StandardAuthorizer.
func TestDecide_AsApacheKafka(t *testing.T) {
	const alice, bob kafka.Principal = "User:alice", "User:bob"
	orders := func(p access.Permission, who kafka.Principal, op access.Operation) access.Rule {
		return rule(p, who, op, access.Literal, "orders")
	}
	const allow, deny, read, everybody = access.Allow, access.Deny, access.Read, access.Everybody
	for name, c := range map[string]struct {
		rules []access.Rule
		op    access.Operation
		want  access.Decision
	}{
		"nothing is known":  {nil, read, access.NoACL},
		"another topic":     {[]access.Rule{rule(allow, alice, read, access.Literal, "order")}, read, access.NoACL},
		"allowed":           {[]access.Rule{orders(allow, alice, read)}, read, access.Allowed},
		"another operation": {[]access.Rule{orders(allow, alice, read)}, access.Write, access.Refused},
		"somebody else":     {[]access.Rule{orders(allow, bob, read)}, read, access.Refused},
		"everybody":         {[]access.Rule{orders(allow, everybody, access.All)}, read, access.Allowed},
		"a prefix":          {[]access.Rule{rule(allow, alice, read, access.Prefixed, "ord")}, read, access.Allowed},
		"every topic":       {[]access.Rule{rule(allow, alice, read, access.Literal, "*")}, read, access.Allowed},
		"writing tells": {[]access.Rule{orders(allow, alice, access.Write)}, access.Describe,
			access.Allowed},
		"altering tells": {[]access.Rule{orders(allow, alice, access.AlterConfigs)}, access.DescribeConfigs, access.Allowed},
		"denied":         {[]access.Rule{orders(allow, alice, access.All), orders(deny, everybody, read)}, read, access.Refused},
		"denied others": {[]access.Rule{orders(allow, alice, read), orders(deny, alice, access.Write)}, access.Describe,
			access.Allowed},
	} {
		rules := access.None()
		for _, r := range c.rules {
			rules = rules.With(r)
		}
		q := access.Request{Principal: alice, Host: "10.0.0.1", Operation: c.op, Resource: access.Topic, Name: "orders"}
		if got := rules.Decide(q); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
