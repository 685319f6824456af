package access

import (
	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/kafka"
)

// Question asks whether somebody may do something to a resource.
type Question struct {
	Principal kafka.Principal
	Host      string // the address that the request came from
	Operation Operation
	Resource  Resource
	Name      string
	// Networks: rules for networks count. Brokers of older versions let them match nobody, and all must agree.
	Networks bool
}

// Answer is what the rules say.
type Answer uint8

// The answers. Unruled: no rule names the resource at all, which is a refusal unless
// allow.everyone.if.no.acl.found is set.
const (
	Refused Answer = iota
	Unruled
	Allowed
)

// Decide answers a question.
func (r *Rules) Decide(q Question) Answer {
	c := r.collector(q)
	c.add(place{q.Resource, Literal, q.Name})
	c.add(place{q.Resource, Literal, Wildcard})
	c.addPrefixes(q.Resource, q.Name)
	return c.answer(q.Operation)
}

// DecideAnywhere answers whether the operation is allowed on any resource of the kind.
// The question's name counts for nothing. An idempotent producer, for example, has to be
// able to write somewhere.
func (r *Rules) DecideAnywhere(q Question) Answer {
	q.Name = someName
	answer := r.Decide(q)
	if answer == Allowed {
		return Allowed
	}
	from := r.originOf(q)
	for _, principal := range []kafka.Principal{q.Principal, Everybody} {
		first := subject{place: place{resource: q.Resource}, principal: principal}
		for about, s := range ordered.From(r.byPrincipal, first) {
			if about.principal != principal || about.resource != q.Resource {
				break
			}
			if s.allowed&(q.Operation.bit()|All.bit()) != 0 && from.has(about.host) && !r.deniesAll(q, about.place) {
				return Allowed
			}
		}
	}
	return answer
}

// someName is what Apache Kafka asks about where the name does not matter.
const someName = "hardcode"

// deniesAll reports whether the operation is denied on everything that the place is about.
func (r *Rules) deniesAll(q Question, p place) bool {
	c := r.collector(q)
	c.add(place{q.Resource, Literal, Wildcard})
	if p.pattern == Literal {
		c.add(p)
	}
	if p.pattern == Prefixed || p.name != Wildcard {
		c.addPrefixes(q.Resource, p.name)
	}
	return c.said.denied&(q.Operation.bit()|All.bit()) != 0
}

// collector adds up what is said to somebody about one resource.
type collector struct {
	rules *Rules
	who   [2]kafka.Principal
	from  origin
	said  said
	ruled bool // there is a rule about the resource, for whomever
}

func (r *Rules) collector(q Question) collector {
	return collector{rules: r, who: [2]kafka.Principal{q.Principal, Everybody}, from: r.originOf(q)}
}

// few is how many subjects of a place are looked at before they are looked up.
const few = 8

// add counts the rules of a place.
func (c *collector) add(p place) {
	at := ordered.Seek(c.rules.byResource, subject{place: p})
	for range few {
		about, s, ok := at.Next()
		if !ok || about.place != p {
			return
		}
		c.ruled = true
		if (about.principal == c.who[0] || about.principal == c.who[1]) && c.from.has(about.host) {
			c.said.allowed |= s.allowed
			c.said.denied |= s.denied
		}
	}
	about := subject{place: p}
	for _, about.principal = range c.who {
		for _, about.host = range c.from.spellings {
			if about.host == "" {
				continue
			}
			s, _ := ordered.Get(c.rules.byResource, about)
			c.said.allowed |= s.allowed
			c.said.denied |= s.denied
		}
		if c.from.address.IsValid() {
			c.addNetworks(p, about.principal)
		}
	}
}

// addNetworks counts a principal's rules of a place for networks that the question comes from.
func (c *collector) addNetworks(p place, principal kafka.Principal) {
	at := ordered.Seek(c.rules.byResource, subject{place: p, principal: principal})
	for {
		about, s, ok := at.Next()
		if !ok || about.place != p || about.principal != principal {
			return
		}
		if c.from.isIn(about.host) {
			c.said.allowed |= s.allowed
			c.said.denied |= s.denied
		}
	}
}

// addPrefixes counts the rules for prefixes of the name, the longest first. Where the
// next rule in order is for another name, it shares a beginning with ours, and no longer
// prefix than that has a rule.
func (c *collector) addPrefixes(resource Resource, name string) {
	for name != "" {
		found, ok := ordered.Below(c.rules.byResource, subject{place: place{resource, Prefixed, name}, after: true})
		if !ok || found.resource != resource || found.pattern != Prefixed {
			return
		}
		shared := 0
		for shared < len(name) && shared < len(found.name) && name[shared] == found.name[shared] {
			shared++
		}
		if shared == len(found.name) {
			c.add(found.place)
			shared--
		}
		name = name[:shared]
	}
}

func (c *collector) answer(op Operation) Answer {
	exactly := op.bit() | All.bit()
	switch {
	case c.said.denied&exactly != 0:
		return Refused
	case c.said.allowed&(exactly|implying(op)) != 0:
		return Allowed
	case c.ruled:
		return Refused
	}
	return Unruled
}

// implying has the operations that allow another one, too. A rule that denies means
// nothing but what it says.
func implying(op Operation) uint16 {
	switch op {
	case Describe:
		return Read.bit() | Write.bit() | Delete.bit() | Alter.bit()
	case DescribeConfigs:
		return AlterConfigs.bit()
	}
	return 0
}
