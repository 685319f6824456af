package jsonschema

import (
	"crypto/sha256"
	"fmt"
	"math/big"
	"slices"

	"holdfast/internal/protocol/schema"
)

type digest [sha256.Size]byte

func (d digest) with(text string) digest { return sha256.Sum256(append(d[:], text...)) }

// likeness is what some keywords say, without annotations. With equal digests and alike children, two allow the same values.
type likeness struct {
	digest   digest
	children []*likeness
}

func (l *likeness) mark(text string) { l.digest = l.digest.with(text) }

// table is a map that keeps its order, so that findings and the count of steps are repeatable.
type table[K comparable, V any] struct {
	keys []K
	at   map[K]V
}

func (t *table[K, V]) put(key K, v V) {
	if t.at == nil {
		t.at = map[K]V{}
	}
	if _, ok := t.at[key]; !ok {
		t.keys = append(t.keys, key)
	}
	t.at[key] = v
}

// node is a subschema. A value must satisfy all its fields.
type node struct {
	likeness
	id    int
	place *place

	kinds      kinds
	values     *table[digest, *constant] // nil allows all
	limits     map[kinds]interval        // by measureOf
	multipleOf *big.Rat
	pattern    string

	prefix   []*node
	items    *node
	isUnique bool

	properties, patterns      table[string, *node]
	tags                      []string // the properties with enum or const, which tell a union's branches apart
	additional, propertyNames *node
	required                  table[string, bool]
	dependencies              []dependency

	allOf, anyOf, oneOf []*node // allOf includes the target of $ref
	not                 *node
	rules               table[string, *rule]

	// disputed has what the draft ignores and many validators enforce: keywords of later drafts, and those beside an old $ref.
	// A writer's count only against a reader's.
	disputed *node
}

var (
	anything  = &node{id: -1, kinds: allKinds}
	anyString = &node{id: -2, kinds: stringKind, likeness: likeness{digest: digest{}.with("any string")}}
)

type dependency struct {
	name string
	then *node
}

// rule is a keyword that the checker does not reason about. The writer must have it as the reader does.
type rule struct {
	likeness
	kinds     kinds   // that it applies to
	isUnknown bool    // it may allow more, as "nullable" does, so the reader cannot drop it either
	text      string  // of connect.type
	inPlace   []*node // its subschemas that apply to the value itself
}

type constant struct {
	*value
	digest  digest
	measure *big.Rat // the number or the size
}

func newConstant(v *value) *constant {
	c := &constant{value: v, digest: digest{}.with(v.form())}
	switch {
	case v.is(numberKinds):
		c.measure = v.number()
	case v.isString():
		c.measure = count(countCharacters(v.text))
	default:
		c.measure = count(len(v.members))
	}
	return c
}

// countCharacters counts half a surrogate pair as one, where package utf8 sees three.
func countCharacters(s string) (n int) {
	for at := range len(s) {
		if s[at]&0xc0 != 0x80 {
			n++
		}
	}
	return n
}

func (n *node) isAnything() bool { return n == nil || n.digest == digest{} }
func (n *node) isNothing() bool  { return n != nil && n.kinds == 0 }

func (n *node) rule(keyword string, k kinds) *rule {
	if n.rules.at[keyword] == nil {
		r := &rule{kinds: k}
		n.rules.put(keyword, r)
		n.mark("rule " + keyword)
		n.children = append(n.children, &r.likeness)
	}
	return n.rules.at[keyword]
}

func (n *node) item(at int) *node {
	if at < len(n.prefix) {
		return n.prefix[at]
	}
	return n.items
}

// inPlace lists the subschemas that apply to the same value as n, and not to its members.
func (n *node) inPlace() []*node {
	all := slices.Concat(n.allOf, n.anyOf, n.oneOf, n.conditionals())
	if n.not != nil {
		all = append(all, n.not)
	}
	return all
}

func (n *node) conditionals() (all []*node) {
	if n.disputed != nil {
		all = append(all, n.disputed)
	}
	for _, d := range n.dependencies {
		all = append(all, d.then)
	}
	if r := n.rules.at["if"]; r != nil {
		all = append(all, r.inPlace...)
	}
	return all
}

// checkCircles makes sure that every recursion enters a property or an item. The checker's induction rests on that.
func checkCircles(nodes []*node) error {
	heights := make([]int, len(nodes))
	var measure func(n *node, depth int) bool
	measure = func(n *node, depth int) bool {
		if heights[n.id] > 0 || depth > schema.DepthMax {
			return depth+heights[n.id] <= schema.DepthMax
		}
		height := 0
		for _, inner := range n.inPlace() {
			if !measure(inner, depth+1) {
				return false
			}
			height = max(height, heights[inner.id])
		}
		heights[n.id] = height + 1
		return true
	}
	for _, n := range nodes {
		if !measure(n, 0) {
			return fmt.Errorf("at %s: $ref leads in a circle, or through more than %d schemas, without entering a property or an item",
				quote(n.place.String()), schema.DepthMax)
		}
	}
	return nil
}
