package access

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/sizetest"
)

func init() { sizetest.FixRapidSeed() }

// modelAuthorizer is a reference implementation of ACL evaluation, written for clarity rather than speed.
type modelAuthorizer struct {
	about     func(r Rule, q Request) bool // whether the ACL covers the requested resource
	who       func(r Rule, q Request) bool
	operation func(r Rule, q Request) bool
	denyWins  bool
}

// kafkaAuthorizer returns the model with Apache Kafka's semantics.
func kafkaAuthorizer() modelAuthorizer {
	return modelAuthorizer{
		about: func(r Rule, q Request) bool {
			if r.Resource != q.Resource {
				return false
			}
			if r.Pattern == Prefixed {
				return strings.HasPrefix(q.Name, r.Name)
			}
			return r.Name == q.Name || r.Name == "*"
		},
		who: func(r Rule, q Request) bool {
			return (r.Principal == q.Principal || r.Principal == "User:*") && (r.Host == q.Host || r.Host == "*")
		},
		operation: func(r Rule, q Request) bool {
			if r.Operation == q.Operation || r.Operation == All {
				return true
			}
			if r.Permission == Deny {
				return false
			}
			return q.Operation == Describe && slices.Contains([]Operation{Read, Write, Delete, Alter}, r.Operation) ||
				q.Operation == DescribeConfigs && r.Operation == AlterConfigs
		},
		denyWins: true,
	}
}

func (l modelAuthorizer) decide(rules map[Rule]bool, q Request) Decision {
	answer := NoACL
	var allowed, denied bool
	for r := range rules {
		if !l.about(r, q) {
			continue
		}
		answer = Refused
		if l.who(r, q) && l.operation(r, q) {
			allowed = allowed || r.Permission == Allow
			denied = denied || r.Permission == Deny
		}
	}
	switch {
	case denied && (l.denyWins || !allowed):
		return Refused
	case allowed:
		return Allowed
	}
	return answer
}

// Each mutant introduces one mistake into the model, which the comparison must detect.
var mutants = map[string]func(*modelAuthorizer){
	"allowing wins": func(l *modelAuthorizer) { l.denyWins = false },
	"a prefix is a name": func(l *modelAuthorizer) {
		l.about = func(r Rule, q Request) bool {
			return r.Resource == q.Resource && (r.Name == q.Name || r.Name == "*" && r.Pattern == Literal)
		}
	},
	"a name is a prefix": func(l *modelAuthorizer) {
		l.about = func(r Rule, q Request) bool {
			return r.Resource == q.Resource && (strings.HasPrefix(q.Name, r.Name) || r.Name == "*" && r.Pattern == Literal)
		}
	},
	"the prefix * is every name": func(l *modelAuthorizer) {
		right := l.about
		l.about = func(r Rule, q Request) bool { return right(r, q) || r.Resource == q.Resource && r.Name == "*" }
	},
	"kinds do not count": func(l *modelAuthorizer) {
		right := l.about
		l.about = func(r Rule, q Request) bool { r.Resource = q.Resource; return right(r, q) }
	},
	"nobody is everybody": func(l *modelAuthorizer) {
		l.who = func(r Rule, q Request) bool {
			return r.Principal == q.Principal && (r.Host == q.Host || r.Host == "*")
		}
	},
	"hosts do not count": func(l *modelAuthorizer) {
		l.who = func(r Rule, q Request) bool { return r.Principal == q.Principal || r.Principal == "User:*" }
	},
	"denying implies, too": func(l *modelAuthorizer) {
		right := l.operation
		l.operation = func(r Rule, q Request) bool { r.Permission = Allow; return right(r, q) }
	},
	"nothing is implied": func(l *modelAuthorizer) {
		l.operation = func(r Rule, q Request) bool { return r.Operation == q.Operation || r.Operation == All }
	},
	"creating implies describing": func(l *modelAuthorizer) {
		right := l.operation
		l.operation = func(r Rule, q Request) bool {
			return right(r, q) || q.Operation == Describe && r.Operation == Create && r.Permission == Allow
		}
	},
}

// odd holds resource names with shared prefixes, and some pathological names.
var odd = []string{"a", "ab", "abc", "abd", "ac", "b", "*", "*a", "ä", "\x00", "a\x00b", "a\xff", "User:*", " "}

func drawRule(t *rapid.T) Rule {
	return Rule{
		Resource: Resource(rapid.IntRange(2, 3).Draw(t, "resource")), Name: rapid.SampledFrom(odd).Draw(t, "name"),
		Pattern:    Pattern(rapid.IntRange(3, 4).Draw(t, "pattern")),
		Principal:  rapid.SampledFrom([]kafka.Principal{"User:a", "User:b", "User:*", "User:a,\n=", "Operator:a"}).Draw(t, "principal"),
		Host:       rapid.SampledFrom([]string{"*", "*", "1.1.1.1", "2.2.2.2"}).Draw(t, "host"),
		Operation:  Operation(rapid.IntRange(2, 15).Draw(t, "operation")),
		Permission: Permission(rapid.SampledFrom([]int{2, 3, 3}).Draw(t, "permission")),
	}
}

func drawQuestion(t *rapid.T) Request {
	r := drawRule(t)
	name := r.Name + rapid.SampledFrom([]string{"", "", "c", "\x00"}).Draw(t, "more")
	host := rapid.SampledFrom([]string{"1.1.1.1", "2.2.2.2", "3.3.3.3"}).Draw(t, "from")
	return Request{Principal: r.Principal, Host: host, Operation: max(r.Operation, Read), Resource: r.Resource, Name: name}
}

// After any sequence of edits, decisions must match those of a plain list of ACLs, and earlier versions of the set
// must be unchanged.
func TestRules_DecideAsAList(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		if err := compare(t, kafkaAuthorizer()); err != nil {
			t.Fatal(err)
		}
	})
}

// The comparison with the model must fail for every mutant, which shows that it can detect mistakes.
func TestRules_MutantsAreRefuted(t *testing.T) {
	for name, mutate := range mutants {
		l := kafkaAuthorizer()
		mutate(&l)
		var found error
		for seed := 0; seed < 2000 && found == nil; seed++ {
			rapid.Custom(func(t *rapid.T) int { found = compare(t, l); return 0 }).Example(seed)
		}
		if found == nil {
			t.Errorf("%s: not refuted", name)
		}
	}
}

func compare(t *rapid.T, l modelAuthorizer) error {
	rules, list := None(), map[Rule]bool{}
	for range rapid.IntRange(1, 12).Draw(t, "steps") {
		before, had := rules, sorted(list)
		e := rules.Edit()
		for range rapid.IntRange(0, 8).Draw(t, "changes") {
			rule, gone := drawRule(t), rapid.IntRange(0, 3).Draw(t, "gone") == 0
			if len(list) > 0 && gone && rapid.Bool().Draw(t, "one of them") {
				rule = rapid.SampledFrom(sorted(list)).Draw(t, "which")
			}
			there := list[rule]
			if gone {
				delete(list, rule)
			} else {
				list[rule] = true
			}
			if gone && e.Remove(rule) != there || !gone && e.Add(rule) == there {
				return fmt.Errorf("%v: it was there: %v", rule, there)
			}
		}
		rules = e.Rules()
		if !slices.Equal(slices.Collect(before.All()), had) {
			return fmt.Errorf("rules changed from %v to %v", had, slices.Collect(before.All()))
		}
	}
	if got := slices.Collect(rules.All()); !slices.Equal(got, sorted(list)) || rules.Len() != len(list) {
		return fmt.Errorf("%d rules %v, want %v", rules.Len(), got, sorted(list))
	}
	for range 30 {
		q := drawQuestion(t)
		if got, want := rules.Decide(q), l.decide(list, q); got != want {
			return fmt.Errorf("%+v: %d, want %d, by %v", q, got, want, sorted(list))
		}
	}
	return nil
}

// sorted returns the ACLs in the order in which they are listed.
func sorted(list map[Rule]bool) []Rule {
	return slices.SortedFunc(func(yield func(Rule) bool) {
		for r := range list {
			if !yield(r) {
				return
			}
		}
	}, Rule.Compare)
}

// The lookup shortcuts of Matching must return exactly the ACLs that the filter matches.
func TestMatching_IsWhatMatches(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		list := map[Rule]bool{}
		rules := None()
		for _, r := range rapid.SliceOfN(rapid.Custom(drawRule), 0, 60).Draw(t, "rules") {
			list[r], rules = true, rules.With(r)
		}
		f, like := drawRule(t).Filter(), rapid.SliceOfN(rapid.Bool(), 7, 7).Draw(t, "any")
		f.Pattern = Pattern(rapid.IntRange(1, 4).Draw(t, "pattern"))
		for i, forget := range []func(){
			func() { f.Resource = AnyResource }, func() { f.Name = nil }, func() { f.Principal = nil }, func() { f.Host = nil },
			func() { f.Operation = AnyOperation }, func() { f.Permission = AnyPermission },
		} {
			if like[i] {
				forget()
			}
		}
		var want []Rule
		for _, r := range sorted(list) {
			if f.Matches(r) {
				want = append(want, r)
			}
		}
		if got := slices.Collect(rules.Matching(f)); !slices.Equal(got, want) {
			t.Fatalf("%+v: %v, want %v", f, got, want)
		}
	})
}
