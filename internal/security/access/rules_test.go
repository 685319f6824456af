package access

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/sizetest"
)

func allow(name string, p Pattern, who kafka.Principal, o Operation) Rule {
	return Rule{Resource: Topic, Name: name, Pattern: p, Principal: who, Host: Wildcard, Operation: o, Permission: Allow}
}

func deny(name string, p Pattern, who kafka.Principal, o Operation) Rule {
	r := allow(name, p, who, o)
	r.Permission = Deny
	return r
}

func with(rules ...Rule) *Rules {
	e := None().Edit()
	for _, r := range rules {
		e.Add(r)
	}
	return e.Rules()
}

func writes(who kafka.Principal) Request {
	return Request{Principal: who, Host: "1.1.1.1", Operation: Write, Resource: Topic}
}

// An idempotent producer needs permission to write to at least one topic, which DecideAnywhere determines.
func TestDecideAnywhere(t *testing.T) {
	for name, x := range map[string]struct {
		rules []Rule
		want  Decision
	}{
		"none":                     {nil, NoACL},
		"one topic":                {[]Rule{allow("t", Literal, "User:a", Write)}, Allowed},
		"another user's":           {[]Rule{allow("t", Literal, "User:b", Write)}, NoACL},
		"reading":                  {[]Rule{allow("t", Literal, "User:a", Read)}, NoACL},
		"everybody":                {[]Rule{allow("t", Prefixed, "User:*", All)}, Allowed},
		"every topic":              {[]Rule{allow("*", Literal, "User:a", Write)}, Allowed},
		"all denied":               {[]Rule{allow("t", Literal, "User:a", Write), deny("*", Literal, "User:*", Write)}, Refused},
		"that one denied":          {[]Rule{allow("t", Literal, "User:a", Write), deny("t", Literal, "User:a", All)}, NoACL},
		"its prefix denied":        {[]Rule{allow("tt", Prefixed, "User:a", Write), deny("t", Prefixed, "User:a", Write)}, NoACL},
		"one of a prefix denied":   {[]Rule{allow("t", Prefixed, "User:a", Write), deny("t", Literal, "User:a", Write)}, Allowed},
		"part of a prefix denied":  {[]Rule{allow("t", Prefixed, "User:a", Write), deny("tt", Prefixed, "User:a", Write)}, Allowed},
		"all, and a prefix denied": {[]Rule{allow("*", Literal, "User:a", Write), deny("h", Prefixed, "User:a", Write)}, Allowed},
		"another kind of resource": {[]Rule{{Group, Literal, "*", "User:a", Wildcard, All, Allow}}, NoACL},
		"from elsewhere":           {[]Rule{{Topic, Literal, "t", "User:a", "9.9.9.9", All, Allow}}, NoACL},
		"denied here, allowed next": {[]Rule{
			allow("a", Literal, "User:a", Write), deny("a", Literal, "User:a", Write), allow("b", Literal, "User:a", Write),
		}, Allowed},
	} {
		if got := with(x.rules...).DecideAnywhere(writes("User:a")); got != x.want {
			t.Errorf("%s: %d, want %d", name, got, x.want)
		}
	}
}

// ACLs imported from Kafka spell IP addresses as Java does. Both spellings must match.
func TestHosts_HaveTwoSpellings(t *testing.T) {
	for _, x := range []struct {
		rule, from string
		want       Decision
	}{
		{"0:0:0:0:0:0:0:1", "::1", Allowed},
		{"::1", "::1", Allowed},
		{"::1", "0:0:0:0:0:0:0:1", Allowed},
		{"fe80:0:0:0:0:0:0:a%eth0", "fe80::a%eth0", Allowed},
		{"10.0.0.1", "::ffff:10.0.0.1", Allowed},
		{"10.0.0.1", "10.0.0.1", Allowed},
		{"10.0.0.1", "10.0.0.10", Refused},
		{"::2", "::1", Refused},
		{"", "10.0.0.1", Refused},
		{"", "", Refused},
	} {
		c := allow("t", Literal, "User:a", Write)
		c.Host = x.rule
		q := writes("User:a")
		q.Name, q.Host = "t", x.from
		if got := with(c).Decide(q); got != x.want {
			t.Errorf("a rule for %q, and %q asks: %d, want %d", x.rule, x.from, got, x.want)
		}
	}
}

// ACLs for other principals on the same topic must not change a decision, however many there are.
func TestDecide_HoweverManyOthers(t *testing.T) {
	q := writes("User:a")
	q.Name = "t"
	for n := range 3 * linearScanMax {
		var others []Rule
		for i := range n {
			others = append(others, allow("t", Literal, kafka.Principal(fmt.Sprint("Group:", i)), Write))
		}
		for _, mine := range []kafka.Principal{"User:a", "User:*"} {
			if got := with(append(others, allow("t", Literal, mine, Write))...).Decide(q); got != Allowed {
				t.Errorf("a rule for %s and %d others: %d", mine, n, got)
			}
			others := append(others, allow("t", Literal, "User:*", All), deny("t", Literal, mine, Write))
			if got := with(others...).Decide(q); got != Refused {
				t.Errorf("a denial for %s and %d others: %d", mine, n, got)
			}
		}
	}
}

// Adding 100,000 ACLs one at a time must be fast, and a decision must examine only a few of them.
func TestRules_ManyStayQuick(t *testing.T) {
	if took := sizetest.CPUTime(t, func() { decideAmongMany(t) }); took > 30*time.Second {
		t.Errorf("took %v", took)
	}
}

func decideAmongMany(t *testing.T) {
	const many = 100_000
	one := func(i int) Rule {
		who := kafka.Principal(fmt.Sprintf("User:u%d", i))
		switch i % 3 {
		case 0:
			return allow(fmt.Sprintf("team-%d-", i), Prefixed, who, Write)
		case 1:
			return allow(fmt.Sprintf("topic-%d", i), Literal, who, Write)
		}
		return allow("shared", Literal, who, Write)
	}
	list := make([]Rule, many)
	for i := range list {
		list[i] = one(i)
	}
	rules := with(list...)
	for i := range 1000 {
		rules = rules.Without(one(i * 97)).With(one(i * 97))
	}
	if rules.Len() != many {
		t.Fatalf("%d rules", rules.Len())
	}
	q := writes("User:u3")
	for _, x := range []struct {
		who  kafka.Principal
		name string
		want Decision
	}{
		{"User:u3", "team-3-orders", Allowed},
		{"User:u4", "topic-4", Allowed},
		{"User:u5", "shared", Allowed},
		{"User:u6", "shared", Refused},
		{"User:u6", "alone", NoACL},
	} {
		q.Principal, q.Name = x.who, x.name
		if got := rules.Decide(q); got != x.want {
			t.Errorf("%+v: %d, want %d", q, got, x.want)
		}
	}
	if allocated := testing.AllocsPerRun(100, func() { rules.Decide(q) }); allocated > 0 {
		t.Errorf("a decision allocates %v times", allocated)
	}
	const decisions = 20_000
	start := time.Now()
	for i := range decisions {
		q.Principal, q.Name = "User:u3", list[i].Name
		rules.Decide(q)
	}
	t.Logf("%d rules, %v for a decision", many, time.Since(start)/decisions)
}

// A printed operation name must parse back to the same operation.
func FuzzParseOperation(f *testing.F) {
	for _, seed := range append(slices.Clone(operationNames), "DescribeConfigs", "describe-configs", "-", "\u0130") {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		o, ok := ParseOperation(text)
		if !ok {
			return
		}
		if again, ok := ParseOperation(strings.ToLower(o.String())); !ok || again != o {
			t.Errorf("%q is %v, which is %v %v", text, o, again, ok)
		}
	})
}
