package jsonschema

import "slices"

// combinationsMax limits the number of branch combinations when several unions apply to one value. A union that
// would exceed the limit is ignored, so the writer appears to allow more values than it does.
const combinationsMax = 256

// variant is a set of JSON values, and one simple case of a writer schema. Together, a writer's variants contain at
// least every value that the writer allows.
type variant struct {
	kinds   kinds     // kinds are the possible JSON types. After split, there is exactly one.
	value   *constant // value is set if the variant contains a single value.
	parts   []*node   // parts are the writer subschemas that every value of the variant satisfies.
	choices []choice

	hasUnsplitUnion bool // hasUnsplitUnion is true if a union was ignored because of combinationsMax.
}

// choice records which branch of a "oneOf" accepts a variant's values. All other branches of that "oneOf" reject
// these values.
type choice struct{ of, branch *node }

var finiteKinds = map[kinds][]*constant{
	nullKind:    {newConstant(&value{kind: nullKind, text: "null"})},
	booleanKind: {newConstant(&value{kind: booleanKind, text: "false"}), newConstant(&value{kind: booleanKind, text: "true"})},
}

// variants narrows v to the values that satisfy all of `nodes`, and splits the result into simple cases by union
// branch and JSON type.
func (c *checker) variants(v variant, nodes []*node) (all []variant) {
	narrowed := []variant{v}
	for _, n := range nodes {
		narrowed = c.narrow(narrowed, n)
	}
	for _, v := range narrowed {
		if !c.spend(len(v.parts) / 4) {
			return nil
		}
		all = c.split(all, v)
	}
	return all
}

func (c *checker) narrow(before []variant, n *node) []variant {
	if n.isAnything() || !c.spend(1) {
		return before
	}
	var done, open []variant
	for _, v := range before {
		v.kinds &= n.kinds
		switch {
		case !c.spend(2+len(v.parts)/4) || v.kinds == 0:
		case slices.Contains(v.parts, n):
			done = append(done, v)
		default:
			v.parts = append(slices.Clip(v.parts), n)
			open = append(open, v)
		}
	}
	if len(open) == 0 || !c.spend(len(n.allOf)) {
		return done
	}
	for _, part := range n.allOf {
		open = c.narrow(open, part)
	}
	return append(done, c.branch(c.branch(open, n.anyOf, nil), n.oneOf, n)...)
}

func (c *checker) branch(before []variant, branches []*node, oneOf *node) (after []variant) {
	if len(branches) == 0 || !c.spend(len(branches)) {
		return before
	}
	if len(before) > 1 && len(before)*len(branches) > combinationsMax {
		for at := range before {
			before[at].hasUnsplitUnion = true
		}
		return before
	}
	for _, b := range branches {
		for _, v := range c.narrow(before, b) {
			if !c.spend(2 + len(v.choices)) {
				return nil
			}
			if oneOf != nil {
				v.choices = append(slices.Clip(v.choices), choice{oneOf, b})
			}
			after = append(after, v)
		}
	}
	return after
}

// split appends to `to` one variant for each JSON type of v, or one variant for each value if the values are
// enumerated.
func (c *checker) split(to []variant, v variant) []variant {
	add := func(k kinds, value *constant) {
		one := v
		one.kinds, one.value = k, value
		if c.spend(1) && v.kinds&k != 0 && c.spend(3) && !slices.ContainsFunc(v.parts, func(n *node) bool {
			return value != nil && c.rejectsValue(n, value)
		}) {
			to = append(to, one)
		}
	}
	listing := slices.IndexFunc(v.parts, func(n *node) bool { return n.values != nil })
	switch {
	case v.value != nil:
		add(v.kinds, v.value)
	case listing >= 0:
		values := v.parts[listing].values
		for at := 0; at < len(values.keys) && c.spend(1); at++ {
			value := values.at[values.keys[at]]
			add(value.kind, value)
		}
	default:
		for k := nullKind; k <= objectKind; k <<= 1 {
			if v.kinds&k == 0 {
				continue
			}
			if finiteKinds[k] == nil {
				add(k, nil)
			}
			for _, value := range finiteKinds[k] {
				add(k, value)
			}
		}
	}
	return to
}

// bounds returns the range of the variant's numbers, or the range of sizes of its strings, arrays or objects.
func (v variant) bounds() (i interval) {
	if v.value != nil {
		return v.value.bounds()
	}
	if v.kinds&numberKinds == 0 {
		i[lower] = &bound{at: count(0)}
	}
	for _, n := range v.parts {
		i = i.intersect(n.limits[measureOf(v.kinds)])
		if v.kinds == arrayKind && n.items.isNothing() {
			i = i.intersect(interval{upper: {at: count(len(n.prefix))}})
		}
		if v.kinds == objectKind {
			i = i.intersect(interval{lower: {at: count(len(n.required.keys))}})
		}
		if v.kinds == objectKind && n.additional.isNothing() && len(n.patterns.keys) == 0 {
			i = i.intersect(interval{upper: {at: count(len(n.properties.keys))}})
		}
	}
	if v.kinds == integerKind {
		return i.integers()
	}
	return i
}

func (c *constant) bounds() interval { return interval{{at: c.measure}, {at: c.measure}} }

func (v variant) has(test func(*node) bool) bool { return slices.ContainsFunc(v.parts, test) }

func (v variant) requires(name string) bool {
	return v.has(func(n *node) bool { return n.required.at[name] })
}

// collect calls `get` on each subschema in v.parts, and returns the non-nil results.
func (v variant) collect(get func(*node) *node) (all []*node) {
	for _, n := range v.parts {
		if inner := get(n); inner != nil {
			all = append(all, inner)
		}
	}
	return all
}
