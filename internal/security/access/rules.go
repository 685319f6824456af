package access

import (
	"cmp"
	"iter"
	"math/bits"
	"strings"

	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/kafka"
)

// Rules is a set of rules. It is safe for concurrent use.
type Rules struct {
	// The same facts in two orders: by resource for decisions, and by principal for what
	// somebody may do anywhere.
	byResource     ordered.Map[subject, said]
	byPrincipal    ordered.Map[subject, said]
	count          int
	idle, networks int // of count
}

// subject is what several rules have in common that differ in the operation alone.
type subject struct {
	place
	// after stands behind every subject of its place; no rule has it.
	after     bool
	principal kafka.Principal
	host      string
}

// place is what a rule applies to.
type place struct {
	resource Resource
	pattern  Pattern
	name     string
}

// said is what is allowed and denied: a bit for each operation.
type said struct{ allowed, denied uint16 }

func compareByResource(a, b subject) int {
	if a.place != b.place {
		return cmp.Or(cmp.Compare(a.resource, b.resource), cmp.Compare(a.pattern, b.pattern), strings.Compare(a.name, b.name))
	}
	if a.after != b.after {
		if a.after {
			return 1
		}
		return -1
	}
	if c := cmp.Compare(a.principal, b.principal); c != 0 {
		return c
	}
	return strings.Compare(a.host, b.host)
}

func compareByPrincipal(a, b subject) int {
	if c := cmp.Compare(a.principal, b.principal); c != 0 {
		return c
	}
	return compareByResource(a, b)
}

// None returns the empty set.
func None() *Rules {
	return &Rules{byResource: ordered.New[subject, said](compareByResource), byPrincipal: ordered.New[subject, said](compareByPrincipal)}
}

// Len is the number of rules.
func (r *Rules) Len() int { return r.count }

// All goes over the rules in their order.
func (r *Rules) All() iter.Seq[Rule] {
	return func(yield func(Rule) bool) {
		for about, s := range ordered.All(r.byResource) {
			if !s.each(about, yield) {
				return
			}
		}
	}
}

// Has reports whether the rule is in the set.
func (r *Rules) Has(rule Rule) bool {
	s, _ := ordered.Get(r.byResource, rule.subject())
	return s.has(rule)
}

// With returns the set with one more rule. One that is there stays as it is.
func (r *Rules) With(rule Rule) *Rules {
	e := r.Edit()
	e.Add(rule)
	return e.Rules()
}

// Edit is a set on its way to the next one. Many changes in one edit cost little more than
// going over the set once.
type Edit struct {
	from    *Rules
	touched map[subject]said
}

// Edit begins one.
func (r *Rules) Edit() *Edit { return &Edit{from: r, touched: map[subject]said{}} }

// Add adds a rule, and is false when it is there already.
func (e *Edit) Add(rule Rule) bool {
	s := e.said(rule.subject())
	if s.has(rule) {
		return false
	}
	*s.list(rule.Permission) |= rule.Operation.bit()
	e.touched[rule.subject()] = s
	return true
}

// Remove removes a rule, and is false when there is none.
func (e *Edit) Remove(rule Rule) bool {
	s := e.said(rule.subject())
	if !s.has(rule) {
		return false
	}
	*s.list(rule.Permission) &^= rule.Operation.bit()
	e.touched[rule.subject()] = s
	return true
}

func (e *Edit) said(about subject) said {
	s, changed := e.touched[about]
	if !changed {
		s, _ = ordered.Get(e.from.byResource, about)
	}
	return s
}

// Rules is the set after all changes.
func (e *Edit) Rules() *Rules {
	if len(e.touched) == 0 {
		return e.from
	}
	changes := make([]ordered.Change[subject, said], 0, len(e.touched))
	next := *e.from
	for about, s := range e.touched {
		before, _ := ordered.Get(e.from.byResource, about)
		next.tally(about, s.size()-before.size())
		changes = append(changes, ordered.Change[subject, said]{Key: about, Value: s, Gone: s == said{}})
	}
	next.byResource, next.byPrincipal = ordered.With(next.byResource, changes), ordered.With(next.byPrincipal, changes)
	return &next
}

func (r Rule) subject() subject {
	return subject{place: place{r.Resource, r.Pattern, r.Name}, principal: r.Principal, host: r.Host}
}

func (o Operation) bit() uint16 { return 1 << o }

func (s *said) list(p Permission) *uint16 {
	if p == Allow {
		return &s.allowed
	}
	return &s.denied
}

func (s said) has(r Rule) bool { return *s.list(r.Permission)&r.Operation.bit() != 0 }

func (s said) size() int { return bits.OnesCount16(s.allowed) + bits.OnesCount16(s.denied) }

// each goes over the rules about one subject, and is false when yield was.
func (s said) each(about subject, yield func(Rule) bool) bool {
	for left := s.allowed | s.denied; left != 0; left &= left - 1 {
		rule := Rule{Resource: about.resource, Pattern: about.pattern, Name: about.name, Principal: about.principal, Host: about.host,
			Operation: Operation(bits.TrailingZeros16(left))}
		for _, rule.Permission = range []Permission{Deny, Allow} {
			if s.has(rule) && !yield(rule) {
				return false
			}
		}
	}
	return true
}
