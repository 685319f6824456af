package access

import (
	"iter"
	"strings"

	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/kafka"
)

// Filter selects ACLs, like Kafka's AclBindingFilter. A nil pointer or an Any* constant matches every value of that
// field.
type Filter struct {
	Resource   Resource         `json:"Resource"`
	Pattern    Pattern          `json:"Pattern"`
	Name       *string          `json:"Name"`
	Principal  *kafka.Principal `json:"Principal"`
	Host       *string          `json:"Host"`
	Operation  Operation        `json:"Operation"`
	Permission Permission       `json:"Permission"`
}

// Everything returns a filter that matches every ACL.
func Everything() Filter {
	return Filter{Resource: AnyResource, Pattern: AnyPattern, Operation: AnyOperation, Permission: AnyPermission}
}

// Filter returns a filter that matches exactly this ACL.
func (r Rule) Filter() Filter {
	return Filter{Resource: r.Resource, Pattern: r.Pattern, Name: &r.Name, Principal: &r.Principal, Host: &r.Host, Operation: r.Operation,
		Permission: r.Permission}
}

// IsValid reports whether every enum field has a value that is allowed in a filter.
func (f Filter) IsValid() bool {
	return f.Resource >= AnyResource && f.Resource <= User && f.Pattern >= AnyPattern && f.Pattern <= Prefixed &&
		f.Operation >= AnyOperation && f.Operation <= TwoPhaseCommit && f.Permission >= AnyPermission && f.Permission <= Allow
}

// Matches reports whether the filter selects the ACL r.
func (f Filter) Matches(r Rule) bool {
	return (f.Resource == AnyResource || f.Resource == r.Resource) &&
		f.matchesName(r) &&
		(f.Principal == nil || *f.Principal == r.Principal) &&
		(f.Host == nil || *f.Host == r.Host) &&
		(f.Operation == AnyOperation || f.Operation == r.Operation) &&
		(f.Permission == AnyPermission || f.Permission == r.Permission)
}

func (f Filter) matchesName(r Rule) bool {
	switch {
	case f.Pattern != AnyPattern && f.Pattern != Match && f.Pattern != r.Pattern:
		return false
	case f.Name == nil:
		return true
	case f.Pattern != Match:
		return *f.Name == r.Name
	case r.Pattern == Prefixed:
		return strings.HasPrefix(*f.Name, r.Name)
	}
	return *f.Name == r.Name || r.Name == Wildcard
}

// Matching iterates in sorted order over the ACLs that the filter selects.
func (r *Rules) Matching(f Filter) iter.Seq[Rule] {
	return func(yield func(Rule) bool) {
		for about, s := range r.candidates(f) {
			if !s.each(about, func(rule Rule) bool { return !f.Matches(rule) || yield(rule) }) {
				return
			}
		}
	}
}

// IsBroad reports whether evaluating the filter requires a scan of all ACLs, because neither index can be used.
func (f Filter) IsBroad() bool { return (f.Name == nil || f.Pattern == Match) && f.Principal == nil }

// candidates iterates over a superset of the index entries that the filter can match, using an index where
// possible.
func (r *Rules) candidates(f Filter) iter.Seq2[aclKey, operationSet] {
	switch {
	case f.IsBroad():
		return ordered.All(r.byResource)
	case f.Name == nil || f.Pattern == Match:
		return r.entriesByPrincipal(*f.Principal)
	}
	return r.entriesByName(f)
}

// entriesByName iterates over the index entries with the filter's resource name, and with the filter's principal if
// the filter has one.
func (r *Rules) entriesByName(f Filter) iter.Seq2[aclKey, operationSet] {
	return func(yield func(aclKey, operationSet) bool) {
		first := aclKey{resourcePattern: resourcePattern{name: *f.Name}}
		if f.Principal != nil {
			first.principal = *f.Principal
		}
		for first.resource = Topic; first.resource <= User; first.resource++ {
			for _, first.pattern = range []Pattern{Literal, Prefixed} {
				if f.Resource != AnyResource && f.Resource != first.resource || f.Pattern != AnyPattern && f.Pattern != first.pattern {
					continue
				}
				for about, s := range ordered.From(r.byResource, first) {
					if about.resourcePattern != first.resourcePattern || f.Principal != nil && about.principal != first.principal {
						break
					}
					if !yield(about, s) {
						return
					}
				}
			}
		}
	}
}

// entriesByPrincipal iterates over the index entries of one principal.
func (r *Rules) entriesByPrincipal(name kafka.Principal) iter.Seq2[aclKey, operationSet] {
	return func(yield func(aclKey, operationSet) bool) {
		for about, s := range ordered.From(r.byPrincipal, aclKey{principal: name}) {
			if about.principal != name || !yield(about, s) {
				return
			}
		}
	}
}
