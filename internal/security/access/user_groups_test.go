package access_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

func topicACL(who kafka.Principal, p access.Permission, op access.Operation, name string) access.Rule {
	n := access.ParseName(name)
	return access.Rule{Resource: access.Topic, Pattern: n.Pattern, Name: n.Text, Principal: who, Host: "*", Operation: op, Permission: p}
}

func TestUserGroups_AreBounded(t *testing.T) {
	numbered := func(n, length int) (names []string) {
		for i := range n {
			names = append(names, fmt.Sprintf("%0*d", length, i))
		}
		return names
	}
	for what, c := range map[string]struct {
		names      []string
		kept       int
		incomplete bool
	}{
		"none":                   {nil, 0, false},
		"twice":                  {[]string{"b", "a", "b"}, 2, false},
		"that no ACL can name":   {[]string{"", "*", "a\nGroup:admins", strings.Repeat("x", 995), "a?"}, 1, false},
		"as many as are allowed": {numbered(access.UserGroupsMax, 4), access.UserGroupsMax, false},
		"one more":               {numbered(access.UserGroupsMax+1, 4), access.UserGroupsMax, true},
		"too many bytes":         {numbered(400, 93), 319, true},
	} {
		g := access.NewUserGroups(c.names, false)
		if len(g.Names()) != c.kept || g.IsIncomplete() != c.incomplete || len(g) > access.UserGroupsBytesMax {
			t.Errorf("%s: %d groups in %d bytes, incomplete %t", what, len(g.Names()), len(g), g.IsIncomplete())
		}
	}
}

func TestExplain_NamesTheGroup(t *testing.T) {
	rules := access.None().With(topicACL("Group:pay", access.Allow, access.Read, "pay-*")).
		With(topicACL("Group:temps", access.Deny, access.All, "pay-cards")).With(topicACL("Group:*", access.Deny, access.All, "*")).
		With(topicACL("User:ann", access.Allow, access.Read, "pay-own"))
	for _, c := range []struct {
		groups     string
		incomplete bool
		topic      string
		want       access.Verdict
	}{
		{"pay", false, "pay-cards", access.Verdict{Decision: access.Allowed, Group: "Group:pay"}},
		{"pay", false, "pay-own", access.Verdict{Decision: access.Allowed}},
		{"pa pay2 Pay *", false, "pay-in", access.Verdict{Decision: access.Refused}},
		{"pay temps", true, "pay-cards", access.Verdict{Decision: access.Refused, Group: "Group:temps"}},
		{"pay", true, "pay-cards", access.Verdict{Decision: access.Refused, Group: "Group:temps", Unlisted: true}},
		{"pay", true, "pay-in", access.Verdict{Decision: access.Allowed, Group: "Group:pay"}},
		{"", true, "pay-in", access.Verdict{Decision: access.Refused}},
	} {
		q := access.Request{Principal: "User:ann", Groups: access.NewUserGroups(strings.Fields(c.groups), c.incomplete), Host: "10.0.0.1",
			Operation: access.Describe, Resource: access.Topic, Name: c.topic}
		if got, subject := rules.Explain(q), rules.ExplainSubject(q, c.topic+"-value"); got != c.want || subject != c.want {
			t.Errorf("%+v: %+v, and for the subject %+v", c, got, subject)
		}
	}
}

// A decision for a user with groups equals the decision for a user who has those groups' ACLs. If the list is
// incomplete, that user also has the DENY ACLs of all other groups.
func TestDecide_GroupsAreLikeOwnACLs(t *testing.T) {
	names := []string{"a", "a b", "ab", "b", "c", "d", "e", "f", "g", "h", "i", "é"}
	for seed := range uint64(2000) {
		dice := rand.New(rand.NewPCG(seed, 0))
		pick := func(list ...string) string { return list[dice.IntN(len(list))] }
		operation := func(n int) access.Operation {
			return []access.Operation{access.Read, access.Describe, access.All}[dice.IntN(n)]
		}
		mine := slices.DeleteFunc(slices.Clone(names), func(string) bool { return dice.IntN(3) > 0 })
		groups, stored, own := access.NewUserGroups(mine, seed%3 == 0), access.None(), access.None()
		for range dice.IntN(30) {
			group := pick(names...)
			r := topicACL(kafka.Principal(pick("Group:"+group, "Group:"+group, "Group:"+group, "User:ann", "User:a")), access.Allow,
				operation(3), pick("t", "t", "t*", "*", "u"))
			if r.Host = pick("*", "10.0.0.1", "10.0.0.2", "10.0.0.0/8"); dice.IntN(8) == 0 {
				r.Permission = access.Deny
			}
			stored = stored.With(r)
			if access.IsGroup(r.Principal) && (slices.Contains(mine, group) || groups.IsIncomplete() && r.Permission == access.Deny) {
				r.Principal = "User:ann"
			}
			own = own.With(r)
		}
		plain := access.Request{Principal: "User:ann", Host: "10.0.0.1", Operation: operation(2), Resource: access.Topic, Name: "t"}
		q := plain
		q.Groups = groups
		if stored.Decide(q) != own.Decide(plain) || stored.DecideAnywhere(q) != own.DecideAnywhere(plain) ||
			stored.DeniesSubject(q, "t-key") != own.DeniesSubject(plain, "t-key") {
			t.Fatalf("seed %d: %+v under %v", seed, q, slices.Collect(stored.All()))
		}
	}
}

// Another broker sends the list as it is, so no text may make a decision fail, or allow more than it lists.
func FuzzUserGroups(f *testing.F) {
	for _, seed := range []string{"", "?", "\n\n", "Group:a\n", "Group:b\nGroup:a\n?", "Group:a", "x\nGroup:c\n"} {
		f.Add(seed)
	}
	rules := access.None().With(topicACL("Group:a", access.Allow, access.Read, "t")).With(topicACL("Group:c", access.Deny, access.Read,
		"t"))
	f.Fuzz(func(t *testing.T, text string) {
		q := access.Request{Principal: "User:ann", Groups: access.UserGroups(text), Host: "10.0.0.1", Operation: access.Read,
			Resource: access.Topic, Name: "t"}
		if rules.Decide(q) == access.Allowed && (q.Groups.IsIncomplete() || !slices.Contains(q.Groups.Names(), "a")) {
			t.Errorf("%q is allowed", text)
		}
	})
}

func TestGroupUses_AreDistinctAndBounded(t *testing.T) {
	var l access.GroupUses
	who, cut := kafka.Principal("User:ann"), 0
	now := time.Unix(1000, 0)
	add := func(op access.Operation, i int) bool {
		isNew, isFirstLost := l.Add(access.GroupUse{Principal: who, Group: "Group:a", Operation: op, Name: fmt.Sprint(i)}, now)
		if isFirstLost {
			cut++
		}
		return isNew
	}
	if !add(access.Read, 0) || add(access.Read, 0) || !add(access.Describe, 0) || add(access.Describe, 1) {
		t.Fatalf("repeats: %v", l.List())
	}
	for i := range 10_000 {
		add(access.Write, i)
	}
	if len(l.List()) != 1000 || l.Lost != 9002 || cut != 1 {
		t.Fatalf("one user: %d entries, %d lost, %d notices", len(l.List()), l.Lost, cut)
	}
	for i := range 9001 {
		if who = kafka.Principal(fmt.Sprint("User:", i)); add(access.Read, 0) != (i < 9000) {
			t.Fatalf("%s: %d entries", who, len(l.List()))
		}
	}
	if cut != 2 {
		t.Fatalf("a full log: %d notices", cut)
	}
	if now = now.Add(time.Hour); !add(access.Read, 1) || len(l.List()) != 1 || l.Restarts != 1 {
		t.Errorf("an hour later: %d entries", len(l.List()))
	}
}
