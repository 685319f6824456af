package jsonschema

import "slices"

// rejectionLevels is how many levels of nested required properties are searched to prove that two schemas have no
// value in common.
const rejectionLevels = 3

// rejects reports whether the subschema n provably accepts no value in the set v.
func (c *checker) rejects(n *node, v variant, levels int) bool {
	if !c.spend(1) || n.kinds&v.kinds == 0 || v.value != nil && c.rejectsValue(n, v.value) {
		return true
	}
	if n.values != nil && v.value == nil && !slices.ContainsFunc(n.values.keys, func(d digest) bool {
		value := n.values.at[d]
		return c.spend(1) && value.kind == v.kinds && !v.has(func(w *node) bool { return c.rejectsValue(w, value) })
	}) {
		return true
	}
	if limits, ok := n.limits[measureOf(v.kinds)]; ok && c.spend(len(v.parts)) && v.bounds().intersect(limits).isEmpty() {
		return true
	}
	rejects := func(inner *node) bool { return c.rejects(inner, v, levels) }
	allReject := func(branches []*node) bool {
		return len(branches) > 0 && !slices.ContainsFunc(branches, func(b *node) bool { return !rejects(b) })
	}
	return v.kinds == objectKind && levels > 0 && c.rejectsObject(n, v, levels-1) ||
		slices.ContainsFunc(n.allOf, rejects) || allReject(n.anyOf) || allReject(n.oneOf)
}

// rejectsValue reports whether the subschema n provably rejects the constant. It only checks the keywords of n that
// have no subschemas.
func (c *checker) rejectsValue(n *node, value *constant) bool {
	if !c.spend(1) || n.values != nil && n.values.at[value.digest] == nil {
		return true
	}
	limits, hasLimits := n.limits[measureOf(value.kind)]
	return hasLimits && value.bounds().intersect(limits).isEmpty() ||
		value.is(numberKinds) && n.multipleOf != nil && !isMultiple(value.measure, n.multipleOf) ||
		value.isString() && n.pattern != "" && c.matches(n.pattern, value.text) == no
}

func (c *checker) rejectsObject(n *node, v variant, levels int) bool {
	contradicts := func(name string) bool {
		if !c.spendOn(v, name) || !n.required.at[name] && !v.requires(name) {
			return false
		}
		if c.isLenient && c.isUndeclared(name, v) {
			return true
		}
		wanted := c.schemasOf(name, n)
		return !slices.ContainsFunc(c.variants(variant{kinds: allKinds}, c.schemasOf(name, v.parts...)), func(written variant) bool {
			return !slices.ContainsFunc(wanted, func(n *node) bool { return c.rejects(n, written, levels) })
		})
	}
	if slices.ContainsFunc(n.discriminators, contradicts) || slices.ContainsFunc(n.required.keys, contradicts) {
		return true
	}
	hasMembers := len(n.properties.keys)+len(n.patterns.keys) > 0 || n.additional != nil
	return hasMembers && v.has(func(w *node) bool {
		return c.spend(1) && slices.ContainsFunc(w.required.keys, func(name string) bool {
			return c.spendOn(variant{}, name) && !n.required.at[name] && contradicts(name)
		})
	})
}

// isExcluded reports whether the writer's own "not" or "oneOf" provably excludes from v every value that n accepts.
func (c *checker) isExcluded(n *node, v variant) bool {
	// Reader and writer swap roles in this proof. LENIENT is switched off, because its assumption only holds for
	// the real writer.
	defer func(was bool) { c.isLenient = was }(c.isLenient)
	c.isLenient = false
	if !c.spend(len(v.parts)) || v.has(func(w *node) bool { return w.not != nil && c.covers(w.not, n) == nil }) {
		return true
	}
	return slices.ContainsFunc(v.choices, func(made choice) bool {
		return slices.ContainsFunc(made.of.oneOf, func(other *node) bool { return other != made.branch && c.covers(other, n) == nil })
	})
}
