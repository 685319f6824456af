package jsonschema

import (
	"encoding/binary"
	"math"
	"slices"

	"holdfast/internal/protocol/schema"
)

const (
	recursionMax = 5000
	// memoSteps is the number of steps charged for each cached result, so that the step limit also bounds memory.
	memoSteps = 8
)

// checker holds the state of one compatibility check. Its results are meaningless once the step limit is exceeded.
type checker struct {
	comparison *schema.Comparison
	isLenient  bool
	depth      int
	covered    proofs[claim]
	alike      proofs[[2]*fingerprint]
	matchers   map[string]matcher
}

// claim is a statement to be proved: the reader subschema accepts every value that satisfies all the given writer
// subschemas.
type claim struct {
	reader    *node
	writers   string // writers holds the ids of the writer nodes, encoded as varints.
	isLenient bool
}

// proofs caches the results of proofs about recursive schemas. A claim may be assumed true inside its own proof,
// because there it applies to a smaller value. If an assumed claim then fails, the results that were proved in the
// meantime are discarded.
type proofs[K comparable] struct {
	known  map[K]*proof
	proved []K
}

type proof struct {
	found     findings
	isAssumed bool
}

func (p *proofs[K]) prove(key K, try func() findings) findings {
	if known := p.known[key]; known != nil {
		known.isAssumed = true
		return known.found
	}
	this, before := &proof{}, len(p.proved)
	p.known[key] = this
	this.found = try()
	if this.found == nil {
		p.proved = append(p.proved, key)
	} else if this.isAssumed {
		for _, dependent := range p.proved[before:] {
			delete(p.known, dependent)
		}
		p.proved = p.proved[:before]
	}
	return this.found
}

func newChecker(comparison *schema.Comparison) *checker {
	c := &checker{comparison: comparison, isLenient: comparison.IsLenient, matchers: map[string]matcher{}}
	c.covered.known, c.alike.known = map[claim]*proof{}, map[[2]*fingerprint]*proof{}
	return c
}

func (c *checker) spend(steps int) bool {
	for ; steps > 0 && c.comparison.Step(); steps-- {
	}
	return c.comparison.Err() == nil
}

// spendOn charges the steps for looking up `name` in each subschema of v. It returns false if the step limit is
// exceeded.
func (c *checker) spendOn(v variant, name string) bool {
	return c.spend((1 + len(v.parts)) * (1 + len(name)/256))
}

// descend enters one level of recursion and charges `steps`. It returns false if the step limit or the depth limit
// is exceeded. The caller must defer ascend.
func (c *checker) descend(steps int) bool {
	c.depth++
	if c.depth > recursionMax {
		steps = math.MaxInt
	}
	return c.spend(steps)
}

func (c *checker) ascend() { c.depth-- }

func (c *checker) isAlike(a, b *fingerprint) bool {
	if a.digest != b.digest || len(a.children) == 0 {
		return a.digest == b.digest
	}
	return c.alike.prove([2]*fingerprint{a, b}, func() findings {
		defer c.ascend()
		if !c.descend(memoSteps+len(a.children)) || !slices.EqualFunc(a.children, b.children, c.isAlike) {
			return unproved
		}
		return nil
	}) == nil
}

// covers tries to prove that the reader subschema r accepts every value that satisfies all of `writers`. It returns
// nil on success, and otherwise the reasons for the failure.
func (c *checker) covers(r *node, writers ...*node) findings {
	if !c.spend(1 + len(writers)) {
		return unproved
	}
	if r.isAnything() {
		return nil
	}
	var ids []byte
	for _, w := range writers {
		if w.isAnything() {
			continue
		}
		if c.isAlike(&r.fingerprint, &w.fingerprint) {
			return nil
		}
		ids = binary.AppendVarint(ids, int64(w.id))
	}
	return c.covered.prove(claim{r, string(ids), c.isLenient}, func() (found findings) {
		c.spend(memoSteps)
		for _, v := range c.variants(variant{kinds: allKinds}, writers) {
			if len(found) == findingsMax {
				break
			}
			found = found.and(c.accepts(r, v)).and(c.keepsUnknown(r, v))
		}
		return found
	})
}

// acceptsWhere tries to prove that the reader subschema r accepts every value in v that also satisfies all of
// `nodes`. It returns nil on success.
func (c *checker) acceptsWhere(r *node, v variant, nodes []*node) (found findings) {
	for _, narrowed := range c.variants(v, nodes) {
		found = found.and(c.accepts(r, narrowed))
	}
	return found
}

// accepts tries to prove that the reader subschema r accepts every value in the set v. It returns nil on success.
func (c *checker) accepts(r *node, v variant) findings {
	defer c.ascend()
	switch {
	case !c.descend(2 + len(v.parts)):
		return unproved
	case r.isAnything() || v.has(func(w *node) bool { return c.isAlike(&r.fingerprint, &w.fingerprint) }):
		return nil
	case r.kinds&v.kinds == 0:
		return find(typeMismatch, r, "the writer allows %s, and the reader does not", v.kinds)
	case r.values != nil && v.value == nil:
		return find(valueMissing, r, "the reader takes only the values of its enum or const, and the writer allows others")
	case r.values != nil && r.values.at[v.value.digest] == nil:
		return find(valueMissing, r, "the writer allows %s, which the reader's enum or const lacks", v.value.value)
	// Charge for the loops below in advance, so that little looping remains after the step limit is exceeded.
	case !c.spend(len(r.children) / 8):
		return unproved
	}
	found := c.acceptsBounds(r, v).and(c.acceptsContent(r, v)).and(c.acceptsRules(r, v))
	for _, part := range r.allOf {
		found = found.and(c.accepts(part, v))
	}
	found = found.and(c.acceptsUnion(r, "anyOf", r.anyOf, v)).and(c.acceptsUnion(r, "oneOf", r.oneOf, v))
	if r.not != nil && !c.rejects(r.not, v, rejectionLevels) && !c.isExcluded(r.not, v) {
		found = found.and(find(constraintAdded, r, `the reader's "not" may forbid values that the writer allows`))
	}
	if r.draftIgnored != nil {
		found = found.and(c.acceptsWhere(r.draftIgnored, v, v.collect(func(w *node) *node { return w.draftIgnored })))
	}
	return found
}

func (c *checker) acceptsBounds(r *node, v variant) (found findings) {
	for side, b := range r.limits[measureOf(v.kinds)] {
		if b != nil && c.spend(len(v.parts)) && !v.bounds()[side].implies(b, side) {
			found = found.and(find(boundNarrowed, r, "the reader's %s is %s, and the writer allows %s beyond that bound",
				b.source.name, b.source, measureOf(v.kinds)))
		}
	}
	return found
}

func (c *checker) acceptsContent(r *node, v variant) findings {
	switch {
	case v.kinds == objectKind:
		return c.acceptsObject(r, v)
	case v.kinds == arrayKind:
		return c.acceptsArray(r, v)
	case v.kinds == stringKind && r.pattern != "" && c.spendOn(v, r.pattern):
		if v.has(func(w *node) bool { return w.pattern == r.pattern }) || v.value != nil && c.matches(r.pattern, v.value.text) == yes {
			return nil
		}
		return find(patternChanged, r, "the reader has the pattern %s, and the writer does not; a pattern can only stay or go", r.pattern)
	case v.kinds&numberKinds != 0 && r.multipleOf != nil:
		if v.value != nil && isMultiple(v.value.measure, r.multipleOf) || v.kinds == integerKind && isMultiple(count(1), r.multipleOf) ||
			v.has(func(w *node) bool { return w.multipleOf != nil && isMultiple(w.multipleOf, r.multipleOf) }) {
			return nil
		}
		return find(constraintAdded, r, `the writer allows numbers that the reader's "multipleOf" does not divide`)
	}
	return nil
}

func (c *checker) acceptsUnion(r *node, keyword string, branches []*node, v variant) (nearest findings) {
	if len(branches) == 0 {
		return nil
	}
	var possible []*node
	for _, b := range branches {
		if !c.rejects(b, v, rejectionLevels) {
			possible = append(possible, b)
		}
	}
	if keyword == "oneOf" && len(possible) > 1 {
		possible = slices.DeleteFunc(possible, func(b *node) bool { return c.isExcluded(b, v) })
		if len(possible) > 1 {
			return find(branchesOverlap, r, "a value of the writer may fit both %s and %s of the reader, which oneOf forbids; "+
				"use anyOf, or tell them apart by a required property with a const", possible[0].place, possible[1].place)
		}
	}
	// Every branch was ruled out. Use the branches of the right JSON type, which give the most helpful error
	// message.
	if len(possible) == 0 {
		possible = slices.DeleteFunc(slices.Clone(branches), func(b *node) bool { return c.rejects(b, variant{kinds: v.kinds}, 0) })
		// If a branch that was ruled out still accepts v, then v contains no values, and there is no
		// incompatibility.
		if len(possible) != 1 && !slices.ContainsFunc(possible, func(b *node) bool { return c.accepts(b, v) == nil }) {
			return find(branchMissing, r, "the writer allows %s, and no branch of the reader's %s does", v, keyword)
		}
	}
	for _, b := range possible {
		found := c.accepts(b, v)
		if found == nil {
			return nil
		}
		if nearest == nil || len(found) < len(nearest) {
			nearest = found
		}
	}
	return nearest
}

// narrowerTypes maps a Kafka Connect type (the keyword connect.type) to the narrower types whose values it can
// represent.
var narrowerTypes = map[string][]string{
	"int16": {"int8"}, "int32": {"int8", "int16"}, "int64": {"int8", "int16", "int32"},
	"float32": {"int8", "int16"}, "float64": {"int8", "int16", "int32", "float32"},
}

func (c *checker) acceptsRules(r *node, v variant) (found findings) {
	for _, keyword := range r.rules.keys {
		wanted := r.rules.at[keyword]
		if c.spendOn(v, keyword) && wanted.kinds&v.kinds != 0 && !v.has(func(w *node) bool {
			given := w.rules.at[keyword]
			return given != nil &&
				(c.isAlike(&wanted.fingerprint, &given.fingerprint) || slices.Contains(narrowerTypes[wanted.text], given.text))
		}) {
			found = found.and(find(keywordChanged, r, "the reader's %s, or what it depends on, differs from the writer's, "+
				"and that cannot be shown to be harmless; keep it as it was", keyword))
		}
	}
	return found
}

func (c *checker) keepsUnknown(r *node, v variant) (found findings) {
	for _, w := range v.parts {
		for _, keyword := range w.rules.keys {
			if !c.spendOn(variant{}, keyword) {
				return unproved
			}
			if w.rules.at[keyword].isUnknown && !r.isNothing() && !c.mentions(r, keyword) {
				found = found.and(find(keywordChanged, r, "the writer has the keyword %s, which some validators enforce, and the reader "+
					"does not; keep it as it was", keyword))
			}
		}
	}
	return found
}

func (c *checker) mentions(n *node, keyword string) bool {
	if !c.spendOn(variant{}, keyword) || n.rules.at[keyword] != nil {
		return true
	}
	inner := n.inPlace()
	return c.spend(len(inner)) && slices.ContainsFunc(inner, func(n *node) bool { return c.mentions(n, keyword) })
}
