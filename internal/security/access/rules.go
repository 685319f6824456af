package access

import (
	"cmp"
	"iter"
	"math/bits"
	"strings"

	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/kafka"
)

// Rules is an immutable set of ACLs. It is safe for concurrent use.
type Rules struct {
	// byResource and byPrincipal index the same ACLs. Decide uses byResource, and byPrincipal answers queries about
	// one principal across all resources.
	byResource            ordered.Map[aclKey, operationSet]
	byPrincipal           ordered.Map[aclKey, operationSet]
	count                 int
	unmatchable, networks int // These count the ACLs that no request can match, and the other ACLs whose host is a CIDR network.
	groups                int // groups counts the ACLs for groups of users that a request can match.
}

// aclKey is the index key shared by ACLs that differ only in operation and permission type.
type aclKey struct {
	resourcePattern
	// after makes a search key sort after all other keys with the same resource pattern. It is false in stored
	// keys.
	after     bool
	principal kafka.Principal
	host      string
}

// resourcePattern identifies the resources that an ACL applies to, like Kafka's ResourcePattern.
type resourcePattern struct {
	resource Resource
	pattern  Pattern
	name     string
}

// operationSet holds the allowed and the denied operations as bit masks, with one bit per Operation.
type operationSet struct{ allowed, denied uint16 }

func compareByResource(a, b aclKey) int {
	if a.resourcePattern != b.resourcePattern {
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

func compareByPrincipal(a, b aclKey) int {
	if c := cmp.Compare(a.principal, b.principal); c != 0 {
		return c
	}
	return compareByResource(a, b)
}

// None returns an empty set of ACLs.
func None() *Rules {
	return &Rules{byResource: ordered.New[aclKey, operationSet](compareByResource),
		byPrincipal: ordered.New[aclKey, operationSet](compareByPrincipal)}
}

// Len returns the number of ACLs in the set.
func (r *Rules) Len() int { return r.count }

// All iterates over all ACLs in sorted order.
func (r *Rules) All() iter.Seq[Rule] {
	return func(yield func(Rule) bool) {
		for about, s := range ordered.All(r.byResource) {
			if !s.each(about, yield) {
				return
			}
		}
	}
}

// Has reports whether the set contains the ACL.
func (r *Rules) Has(rule Rule) bool {
	s, _ := ordered.Get(r.byResource, rule.indexKey())
	return s.has(rule)
}

// With returns a set that also contains the given ACL. If the ACL is already present, With returns r.
func (r *Rules) With(rule Rule) *Rules {
	e := r.Edit()
	e.Add(rule)
	return e.Rules()
}

// Edit collects changes to a set of ACLs and applies them together. Many changes in one Edit cost little more than
// one pass over the set.
type Edit struct {
	from    *Rules
	touched map[aclKey]operationSet
}

// Edit starts a batch of changes to the set. The set r itself is not modified.
func (r *Rules) Edit() *Edit { return &Edit{from: r, touched: map[aclKey]operationSet{}} }

// Add adds an ACL. It returns false if the ACL is already present.
func (e *Edit) Add(rule Rule) bool {
	s := e.operations(rule.indexKey())
	if s.has(rule) {
		return false
	}
	*s.mask(rule.Permission) |= rule.Operation.bit()
	e.touched[rule.indexKey()] = s
	return true
}

// Remove removes an ACL. It returns false if the ACL is not present.
func (e *Edit) Remove(rule Rule) bool {
	s := e.operations(rule.indexKey())
	if !s.has(rule) {
		return false
	}
	*s.mask(rule.Permission) &^= rule.Operation.bit()
	e.touched[rule.indexKey()] = s
	return true
}

func (e *Edit) operations(about aclKey) operationSet {
	s, changed := e.touched[about]
	if !changed {
		s, _ = ordered.Get(e.from.byResource, about)
	}
	return s
}

// Rules returns the set of ACLs with all changes applied.
func (e *Edit) Rules() *Rules {
	if len(e.touched) == 0 {
		return e.from
	}
	changes := make([]ordered.Change[aclKey, operationSet], 0, len(e.touched))
	next := *e.from
	for about, s := range e.touched {
		before, _ := ordered.Get(e.from.byResource, about)
		next.tally(about, s.size()-before.size())
		changes = append(changes, ordered.Change[aclKey, operationSet]{Key: about, Value: s, Gone: s == operationSet{}})
	}
	next.byResource, next.byPrincipal = ordered.With(next.byResource, changes), ordered.With(next.byPrincipal, changes)
	return &next
}

func (r Rule) indexKey() aclKey {
	return aclKey{resourcePattern: resourcePattern{r.Resource, r.Pattern, r.Name}, principal: r.Principal, host: r.Host}
}

func (o Operation) bit() uint16 { return 1 << o }

func (s *operationSet) mask(p Permission) *uint16 {
	if p == Allow {
		return &s.allowed
	}
	return &s.denied
}

func (s operationSet) has(r Rule) bool { return *s.mask(r.Permission)&r.Operation.bit() != 0 }

func (s operationSet) size() int { return bits.OnesCount16(s.allowed) + bits.OnesCount16(s.denied) }

// each calls yield for every ACL that s holds under the key `about`. It stops and returns false as soon as yield
// returns false.
func (s operationSet) each(about aclKey, yield func(Rule) bool) bool {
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
