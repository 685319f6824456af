package access

import (
	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/kafka"
)

// Request is an authorization request: may the principal perform the operation on the named resource?
type Request struct {
	Principal kafka.Principal
	Groups    UserGroups // Groups is empty while ACLs for groups do not apply.
	Host      string     // the client's IP address
	Operation Operation
	Resource  Resource
	Name      string
}

// Decision is the result of evaluating the ACLs for a Request.
type Decision uint8

// These are the possible decisions. NoACL means that the resource has no ACL for any principal, which denies the
// request unless allow.everyone.if.no.acl.found is set.
const (
	Refused Decision = iota
	NoACL
	Allowed
)

// Decide evaluates the ACLs for the authorization request q.
func (r *Rules) Decide(q Request) Decision { return r.Explain(q).Decision }

// Explain is like Decide, but also says which group's ACL led to the decision.
func (r *Rules) Explain(q Request) Verdict {
	c := r.collector(q)
	c.add(resourcePattern{q.Resource, Literal, q.Name})
	c.add(resourcePattern{q.Resource, Literal, Wildcard})
	c.addPrefixes(q.Resource, q.Name)
	return c.verdict()
}

// DecideAnywhere decides whether the operation is allowed on at least one resource of the type, and ignores q.Name.
// For example, an idempotent producer needs write permission on some topic.
func (r *Rules) DecideAnywhere(q Request) Decision { return r.ExplainAnywhere(q).Decision }

// ExplainAnywhere is like DecideAnywhere, but also says which group's ACL led to the decision.
func (r *Rules) ExplainAnywhere(q Request) Verdict {
	q.Name = placeholderName
	answer := r.Explain(q)
	if answer.Allows() && answer.Group == "" {
		return answer
	}
	from := r.originOf(q)
	principals := []kafka.Principal{q.Principal, Everybody}
	for _, name := range q.Groups.Names() {
		principals = append(principals, kafka.Principal(GroupPrefix+name))
	}
	for _, principal := range principals {
		first := aclKey{resourcePattern: resourcePattern{resource: q.Resource}, principal: principal}
		for about, s := range ordered.From(r.byPrincipal, first) {
			if about.principal != principal || about.resource != q.Resource {
				break
			}
			if s.allowed&(q.Operation.bit()|All.bit()) == 0 || !from.has(about.host) {
				continue
			}
			switch denial := r.denialOfAll(q, about.resourcePattern); {
			case denial.Decision != Refused && IsGroup(principal):
				return Verdict{Decision: Allowed, Group: principal}
			case denial.Decision != Refused:
				return Verdict{Decision: Allowed}
			case denial.Group != "" && answer.Decision == Refused:
				answer = denial
			}
		}
	}
	return answer
}

// placeholderName is the resource name that Apache Kafka uses in authorization checks for which the name does not
// matter.
const placeholderName = "hardcode"

// denialOfAll returns Refused if DENY ACLs forbid the request's operation on every resource that the pattern p
// matches, and Allowed otherwise.
func (r *Rules) denialOfAll(q Request, p resourcePattern) Verdict {
	c := r.collector(q)
	c.add(resourcePattern{q.Resource, Literal, Wildcard})
	if p.pattern == Literal {
		c.add(p)
	}
	if p.pattern == Prefixed || p.name != Wildcard {
		c.addPrefixes(q.Resource, p.name)
	}
	return c.denial()
}

// collector accumulates the allowed and denied operations from all ACLs that apply to one principal, client address
// and resource.
type collector struct {
	rules      *Rules
	principals [2]kafka.Principal
	groups     UserGroups
	from       origin
	op         Operation
	ops        operationSet // ops holds the operations of the ACLs for the two principals.
	matches    groupMatches
	hasACL     bool // hasACL is true if the resource has an ACL for any principal.
}

func (r *Rules) collector(q Request) collector {
	return collector{rules: r, principals: [2]kafka.Principal{q.Principal, Everybody}, groups: q.Groups, from: r.originOf(q),
		op: q.Operation}
}

// linearScanMax is how many entries of a resource pattern are scanned in order before collector.add switches to
// direct lookups.
const linearScanMax = 8

// add accumulates the ACLs of the resource pattern p that apply to the request's principal, groups and address.
func (c *collector) add(p resourcePattern) {
	if c.groups != "" && c.rules.groups > 0 {
		c.addGroups(p)
	}
	at := ordered.Seek(c.rules.byResource, aclKey{resourcePattern: p})
	for range linearScanMax {
		about, s, ok := at.Next()
		if !ok || about.resourcePattern != p {
			return
		}
		c.hasACL = true
		if (about.principal == c.principals[0] || about.principal == c.principals[1]) && c.from.has(about.host) {
			c.ops.allowed |= s.allowed
			c.ops.denied |= s.denied
		}
	}
	about := aclKey{resourcePattern: p}
	for _, about.principal = range c.principals {
		for _, about.host = range c.from.forms {
			if about.host == "" {
				continue
			}
			s, _ := ordered.Get(c.rules.byResource, about)
			c.ops.allowed |= s.allowed
			c.ops.denied |= s.denied
		}
		if c.from.address.IsValid() {
			c.addNetworks(p, about.principal)
		}
	}
}

// addNetworks accumulates the principal's ACLs on the resource pattern p whose host is a CIDR network that contains
// the client's address.
func (c *collector) addNetworks(p resourcePattern, principal kafka.Principal) {
	at := ordered.Seek(c.rules.byResource, aclKey{resourcePattern: p, principal: principal})
	for {
		about, s, ok := at.Next()
		if !ok || about.resourcePattern != p || about.principal != principal {
			return
		}
		if c.from.isIn(about.host) {
			c.ops.allowed |= s.allowed
			c.ops.denied |= s.denied
		}
	}
}

// addPrefixes accumulates the prefixed ACLs that match the name, longest prefix first. If the preceding entry in
// sort order is not a prefix of the name, the search skips to the prefix that the entry and the name have in
// common, because no longer prefix can have an ACL.
func (c *collector) addPrefixes(resource Resource, name string) {
	for name != "" {
		found, ok := ordered.Below(c.rules.byResource, aclKey{resourcePattern: resourcePattern{resource, Prefixed, name}, after: true})
		if !ok || found.resource != resource || found.pattern != Prefixed {
			return
		}
		shared := 0
		for shared < len(name) && shared < len(found.name) && name[shared] == found.name[shared] {
			shared++
		}
		if shared == len(found.name) {
			c.add(found.resourcePattern)
			shared--
		}
		name = name[:shared]
	}
}

// denial returns Refused if one of the accumulated DENY ACLs applies or could apply, and Allowed otherwise.
func (c *collector) denial() Verdict {
	switch {
	case c.ops.denied&(c.op.bit()|All.bit()) != 0:
		return Verdict{Decision: Refused}
	case c.matches.denies != "":
		return Verdict{Decision: Refused, Group: c.matches.denies}
	case c.matches.mayDeny != "":
		return Verdict{Decision: Refused, Group: c.matches.mayDeny, Unlisted: true}
	}
	return Verdict{Decision: Allowed}
}

func (c *collector) verdict() Verdict {
	switch denial := c.denial(); {
	case !denial.Allows():
		return denial
	case c.ops.allowed&(c.op.bit()|All.bit()|impliedBy(c.op)) != 0:
		return Verdict{Decision: Allowed}
	case c.matches.allows != "":
		return Verdict{Decision: Allowed, Group: c.matches.allows}
	case c.hasACL:
		return Verdict{Decision: Refused}
	}
	return Verdict{Decision: NoACL}
}

// impliedBy returns the bit set of operations whose ALLOW ACL also allows `op`. For example, Read implies Describe.
// A DENY ACL implies nothing about other operations.
func impliedBy(op Operation) uint16 {
	switch op {
	case Describe:
		return Read.bit() | Write.bit() | Delete.bit() | Alter.bit()
	case DescribeConfigs:
		return AlterConfigs.bit()
	}
	return 0
}
