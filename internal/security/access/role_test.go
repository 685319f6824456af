package access

import (
	"slices"
	"testing"
)

// Each role must grant the operations that its kind of application needs, and no similar ones.
func TestRole_IsEnough(t *testing.T) {
	orders, team, app := ParseName("orders"), ParseName("team-*"), ParseName("app")
	for _, c := range []struct {
		role   Role
		topics []Name
		groups []Name
		op     Operation
		on     Resource
		name   string
		want   bool
	}{
		{Producer, []Name{orders}, nil, Write, Topic, "orders", true},
		{Producer, []Name{orders}, nil, Describe, Topic, "orders", true},
		{Producer, []Name{orders}, nil, Read, Topic, "orders", false},
		{Producer, []Name{orders}, nil, Write, Topic, "orders-2", false},
		{Producer, []Name{team}, nil, Write, Topic, "team-a", true},
		{Consumer, []Name{orders}, []Name{app}, Read, Topic, "orders", true},
		{Consumer, []Name{orders}, []Name{app}, Read, Group, "app", true},
		{Consumer, []Name{orders}, []Name{app}, Delete, Group, "app", false},
		{Consumer, []Name{orders}, []Name{app}, Write, Topic, "orders", false},
		{Streams, []Name{orders}, []Name{app}, Create, Topic, "app-counts-changelog", true},
		{Streams, []Name{orders}, []Name{app}, Create, Topic, "apple", false},
		{Streams, []Name{orders}, []Name{app}, Create, Topic, "orders", false},
		{Streams, []Name{orders}, []Name{app}, Write, Topic, "orders", true},
		{Streams, []Name{orders}, []Name{app}, Read, Group, "app", true},
		{Streams, []Name{orders}, []Name{app}, Write, TransactionalID, "app-6f1c2d-1", true},
		{Streams, []Name{orders}, []Name{app}, Describe, TransactionalID, "app-6f1c2d-1", true},
		{Streams, []Name{orders}, []Name{app}, Write, TransactionalID, "apple", false},
		{Producer, []Name{orders}, nil, Write, TransactionalID, "orders", false},
		{Admin, nil, nil, AlterConfigs, Cluster, ClusterName, true},
		{Admin, nil, nil, Delete, Topic, "orders", true},
		{Admin, []Name{team}, nil, Delete, Topic, "team-a", true},
		{Admin, []Name{team}, nil, Alter, Cluster, ClusterName, false},
	} {
		rules := with(c.role.Rules("User:a", c.topics, c.groups)...)
		q := Request{Principal: "User:a", Host: "1.1.1.1", Operation: c.op, Resource: c.on, Name: c.name}
		if got := rules.Decide(q) == Allowed; got != c.want {
			t.Errorf("%s of %v, %v: %v on %v %s is %v", c.role, c.topics, c.groups, c.op, c.on, c.name, got)
		}
		q.Principal = "User:b"
		if rules.Decide(q) == Allowed {
			t.Errorf("%s: somebody else may %v", c.role, c.op)
		}
		if i := slices.IndexFunc(slices.Collect(rules.All()), func(r Rule) bool { return !r.IsValid() }); i >= 0 {
			t.Errorf("%s: a rule that cannot be", c.role)
		}
	}
}

func TestRole_ProducerGetsItsTransactionalIDs(t *testing.T) {
	rules := with(Producer.Rules("User:a", []Name{ParseName("orders")}, nil, ParseName("copier-*"))...)
	for id, want := range map[string]bool{"copier-1": true, "other": false} {
		q := Request{Principal: "User:a", Host: "1.1.1.1", Operation: Write, Resource: TransactionalID, Name: id}
		if got := rules.Decide(q) == Allowed; got != want {
			t.Errorf("writing as %s: %v", id, got)
		}
	}
}

// A printed name must parse back to the same name.
func FuzzParseName(f *testing.F) {
	for _, seed := range []string{"", "*", "**", `\*`, `a\*`, `a\\*`, "a*", "a", "a*b", "ä*"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		n := ParseName(text)
		if again := ParseName(n.String()); again != n {
			t.Errorf("%q is %v %q, and printed %q, which is %v %q", text, n.Pattern, n.Text, n, again.Pattern, again.Text)
		}
	})
}
