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

// fingerprint summarizes the keywords of a subschema, without annotations. Two subschemas allow the same values if
// their digests are equal and their children's fingerprints match recursively.
type fingerprint struct {
	digest   digest
	children []*fingerprint
}

func (l *fingerprint) mark(text string) { l.digest = l.digest.with(text) }

// orderedMap is a map that remembers insertion order, so that findings and step counts are deterministic.
type orderedMap[K comparable, V any] struct {
	keys []K
	at   map[K]V
}

func (t *orderedMap[K, V]) put(key K, v V) {
	if t.at == nil {
		t.at = map[K]V{}
	}
	if _, ok := t.at[key]; !ok {
		t.keys = append(t.keys, key)
	}
	t.at[key] = v
}

// node is a parsed subschema. A JSON value is valid only if it satisfies the constraints in all of the node's
// fields.
type node struct {
	fingerprint
	id    int
	place *place

	kinds      kinds
	values     *orderedMap[digest, *constant] // values holds the values allowed by "enum" and "const". Nil means no restriction.
	limits     map[kinds]interval             // limits holds the bounds on numbers and sizes, keyed by measureOf.
	multipleOf *big.Rat
	pattern    string

	prefix   []*node
	items    *node
	isUnique bool

	properties, patterns orderedMap[string, *node]
	// discriminators lists the properties that have "enum" or "const". Such properties distinguish the branches of
	// a union.
	discriminators            []string
	additional, propertyNames *node
	required                  orderedMap[string, bool]
	dependencies              []dependency

	allOf, anyOf, oneOf []*node // The target of a $ref is appended to allOf.
	not                 *node
	rules               orderedMap[string, *rule]

	// draftIgnored holds the keywords that the schema's draft ignores but many validators enforce: keywords of
	// later drafts, and siblings of $ref before draft 2019-09. The writer's draftIgnored keywords are only used to
	// satisfy the reader's draftIgnored keywords.
	draftIgnored *node
}

var (
	anything  = &node{id: -1, kinds: allKinds}
	anyString = &node{id: -2, kinds: stringKind, fingerprint: fingerprint{digest: digest{}.with("any string")}}
)

type dependency struct {
	name string
	then *node
}

// rule is a keyword whose meaning the checker does not analyze. If the reader has such a keyword, the writer must
// have it with the same value.
type rule struct {
	fingerprint
	kinds kinds // kinds are the JSON types that the keyword applies to.
	// isUnknown is true for a validator's extension, and for a keyword with a malformed value. Such a keyword may
	// allow more values, as "nullable" does, so the reader must not drop it either.
	isUnknown bool
	text      string  // text is the value of the keyword connect.type.
	inPlace   []*node // inPlace lists the keyword's subschemas that apply to the value itself, not to its members.
}

type constant struct {
	*value
	digest  digest
	measure *big.Rat // measure is the value of a number, or the size of a string, array or object.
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

// countCharacters returns the number of characters in s. An unpaired surrogate counts as one character, whereas
// package utf8 would count three.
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
		n.children = append(n.children, &r.fingerprint)
	}
	return n.rules.at[keyword]
}

func (n *node) item(at int) *node {
	if at < len(n.prefix) {
		return n.prefix[at]
	}
	return n.items
}

// inPlace returns the subschemas that apply to the same JSON value as n, rather than to that value's properties or
// items.
func (n *node) inPlace() []*node {
	all := slices.Concat(n.allOf, n.anyOf, n.oneOf, n.conditionals())
	if n.not != nil {
		all = append(all, n.not)
	}
	return all
}

func (n *node) conditionals() (all []*node) {
	if n.draftIgnored != nil {
		all = append(all, n.draftIgnored)
	}
	for _, d := range n.dependencies {
		all = append(all, d.then)
	}
	if r := n.rules.at["if"]; r != nil {
		all = append(all, r.inPlace...)
	}
	return all
}

// checkCycles returns an error if a schema recurses without descending into a property or an array item. The
// checker's proof by induction depends on this.
func checkCycles(nodes []*node) error {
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
