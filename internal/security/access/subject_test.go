package access

import "testing"

func TestDecideSubject_CombinesTheACLsOfTheSubjectAndOfItsTopic(t *testing.T) {
	acl := func(permission Permission, n Name) Rule {
		return Rule{Topic, n.Pattern, n.Text, "User:ann", Wildcard, Describe, permission}
	}
	topic, subject := ParseName, func(text string) Name { return ParseName(text).ForSubjects() }
	for _, c := range []struct {
		what           string
		rules          []Rule
		topic, subject string
		want           Decision
		isDenied       bool
	}{
		{"no ACL", nil, "orders", "orders-value", NoACL, false},
		{"the topic", []Rule{acl(Allow, topic("orders"))}, "orders", "orders-value", Allowed, false},
		{"all topics", []Rule{acl(Allow, topic("*"))}, "a/b", "a/b", Allowed, false},
		{"the subject", []Rule{acl(Allow, subject("a/b"))}, "a/b", "a/b", Allowed, false},
		{"a prefix of subjects", []Rule{acl(Allow, subject("orders-*"))}, "orders-shop.Order", "orders-shop.Order", Allowed, false},
		{"all subjects", []Rule{acl(Allow, subject("*"))}, "a/b", "a/b", Allowed, false},
		{"a denied subject", []Rule{acl(Allow, topic("orders")), acl(Deny, subject("orders-key"))}, "orders", "orders-key", Refused, true},
		{"a denied topic", []Rule{acl(Deny, topic("orders")), acl(Allow, subject("*"))}, "orders", "orders-key", Refused, true},
		{"a subject named like an ACL", []Rule{acl(Allow, subject("a"))}, "/subjects/a", "/subjects/a", NoACL, false},
	} {
		rules := None()
		for _, r := range c.rules {
			if rules = rules.With(r); r.WhyUnmatchable() != "" {
				t.Errorf("%s: %s", c.what, r.WhyUnmatchable())
			}
		}
		q := Request{Principal: "User:ann", Host: "10.0.0.1", Operation: Describe, Resource: Topic, Name: c.topic}
		if got, isDenied := rules.DecideSubject(q, c.subject), rules.DeniesSubject(q, c.subject); got != c.want || isDenied != c.isDenied {
			t.Errorf("%s: the decision is %d, and denied is %t", c.what, got, isDenied)
		}
	}
	all := None().With(acl(Allow, subject("*")))
	if all.Decide(Request{Principal: "User:ann", Host: "10.0.0.1", Operation: Describe, Resource: Topic, Name: "orders"}) != NoACL {
		t.Error("an ACL for subjects applies to a topic")
	}
	if acl(Deny, Name{Literal, SubjectPrefix + "shop/*"}).WhyUnmatchable() == "" {
		t.Error("a literal ACL that was meant as a prefix is accepted")
	}
}
