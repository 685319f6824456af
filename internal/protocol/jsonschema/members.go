package jsonschema

import (
	"slices"

	"holdfast/internal/platform/units"
)

func (c *checker) acceptsArray(r *node, v variant) (found findings) {
	longest := v.bounds()[upper]
	hasAtMost := func(n int) bool { return longest.implies(&bound{at: count(n)}, upper) }
	if r.isUnique && !hasAtMost(1) && !v.has(func(w *node) bool { return w.isUnique }) {
		found = find(constraintAdded, r, `the reader has "uniqueItems", and the writer allows repeated items`)
	}
	last := len(r.prefix) // The index `last` also represents all later items of the array.
	for _, w := range v.parts {
		last = max(last, len(w.prefix))
	}
	for at := 0; at <= last && !hasAtMost(at) && c.spend(len(v.parts)); at++ {
		problems := c.covers(r.item(at), v.collect(func(w *node) *node { return w.item(at) })...)
		if problems != nil && r.item(at).isNothing() {
			return found.and(find(boundNarrowed, r, "the reader takes at most %d "+units.Noun(at, "item")+", and the writer allows more",
				at))
		}
		found = found.and(problems)
	}
	return found
}

func (c *checker) acceptsObject(r *node, v variant) (found findings) {
	for _, name := range r.required.keys {
		if c.spendOn(v, name) && !v.requires(name) {
			found = found.and(find(requiredAdded, r, "the reader requires %s, and the writer may leave it out; make it optional", name))
		}
	}
	for _, name := range r.properties.keys {
		found = found.and(c.acceptsProperty(r, v, name))
	}
	if len(r.patterns.keys) > 0 || !r.additional.isAnything() {
		for _, w := range v.parts {
			for _, name := range w.properties.keys {
				if !c.spendOn(variant{}, name) {
					return unproved
				}
				if r.properties.at[name] == nil {
					found = found.and(c.acceptsProperty(r, v, name))
				}
			}
		}
		found = found.and(c.acceptsUnnamed(r, v))
	}
	if r.propertyNames != nil {
		found = found.and(c.covers(r.propertyNames, append(v.collect(func(w *node) *node { return w.propertyNames }), anyString)...))
	}
	for _, d := range r.dependencies {
		found = found.and(c.acceptsDependency(d, v))
	}
	return found
}

// schemasOf returns the subschemas of `objects` that are certain to apply to the property `name`.
func (c *checker) schemasOf(name string, objects ...*node) (all []*node) {
	for _, n := range objects {
		if !c.spendOn(variant{}, name) {
			return nil
		}
		isAdditional := n.properties.at[name] == nil
		if !isAdditional {
			all = append(all, n.properties.at[name])
		}
		for _, pattern := range n.patterns.keys {
			match := c.matches(pattern, name)
			if match == yes {
				all = append(all, n.patterns.at[pattern])
			}
			isAdditional = isAdditional && match == no
		}
		if isAdditional && !n.additional.isAnything() {
			all = append(all, n.additional)
		}
	}
	return all
}

// isUndeclared reports whether the writer allows the property only because its object permits additional
// properties. The LENIENT policy assumes that such a property is never written.
func (c *checker) isUndeclared(name string, v variant) bool {
	return v.value == nil && !v.has(func(w *node) bool { return c.declares(w, name, v.hasUnsplitUnion) })
}

// declares reports whether the writer subschema w mentions or constrains the property `name`. It also searches the
// conditional subschemas of w, because those are not included in variant.parts.
func (c *checker) declares(w *node, name string, withBranches bool) bool {
	if !c.spendOn(variant{}, name) || w.required.at[name] || w.properties.at[name] != nil || !w.additional.isAnything() ||
		slices.ContainsFunc(w.patterns.keys, func(pattern string) bool { return c.matches(pattern, name) != no }) ||
		slices.ContainsFunc(w.dependencies, func(d dependency) bool { return !c.spend(1) || d.name == name }) {
		return true
	}
	inner := w.conditionals()
	if withBranches {
		inner = w.inPlace()
	}
	return !c.spend(len(inner)) || slices.ContainsFunc(inner, func(n *node) bool { return c.declares(n, name, true) })
}

func (c *checker) acceptsProperty(r *node, v variant, name string) findings {
	isUndeclared := c.isUndeclared(name, v)
	// If the reader requires the property, acceptsObject has already reported that.
	if isUndeclared && (c.isLenient || r.required.at[name]) {
		return nil
	}
	if !c.spend(1) {
		return unproved
	}
	written := c.schemasOf(name, v.parts...)
	found := c.covers(r.properties.at[name], written...)
	isAdditional := r.properties.at[name] == nil
	for _, pattern := range r.patterns.keys {
		match := c.matches(pattern, name)
		if match != no && c.spendOn(v, pattern) {
			same := v.collect(func(w *node) *node { return w.patterns.at[pattern] })
			found = found.and(c.covers(r.patterns.at[pattern], append(same, written...)...))
		}
		isAdditional = isAdditional && match != yes
	}
	if isAdditional {
		found = found.and(c.covers(r.additional, written...))
	}
	switch {
	case found != nil && isUndeclared:
		return find(propertyAdded, r, "the reader describes %s, but the writer's object is open and allows any value under that name; "+
			"set compatibilityPolicy=LENIENT if producers write only the properties that they declare", name)
	case found != nil && isAdditional && r.additional.isNothing():
		return find(propertyMissing, r, "the writer has the property %s, which the reader's closed object forbids; "+
			"the reader needs it as an optional property", name)
	}
	return found
}

// acceptsUnnamed checks the properties that neither schema lists by name. At least one subschema of the writer must
// restrict these properties to values that the reader accepts.
func (c *checker) acceptsUnnamed(r *node, v variant) (found findings) {
	for _, pattern := range r.patterns.keys {
		wanted := r.patterns.at[pattern]
		if !c.spendOn(v, pattern) {
			return unproved
		}
		if same := v.collect(func(w *node) *node { return w.patterns.at[pattern] }); same != nil {
			found = found.and(c.covers(wanted, same...))
		} else if c.coversRest(wanted, v, nil) != nil {
			found = found.and(find(patternChanged, r, "the reader limits properties that match %s more than the writer does", pattern))
		}
	}
	rest := c.coversRest(r.additional, v, r.patterns.at)
	if rest != nil && (r.additional.isNothing() || !v.has(func(w *node) bool { return !w.additional.isAnything() })) {
		rest = find(objectClosed, r, `the writer allows properties that the reader's "additionalProperties" forbids`)
	}
	return found.and(rest)
}

func (c *checker) coversRest(wanted *node, v variant, exceptPatterns map[string]*node) findings {
	if !v.has(func(w *node) bool { return !w.additional.isAnything() }) {
		return c.covers(wanted)
	}
	var found findings
	for _, w := range v.parts {
		if w.additional.isAnything() {
			continue
		}
		found = c.covers(wanted, w.additional)
		for _, pattern := range w.patterns.keys {
			if c.spendOn(variant{}, pattern) && exceptPatterns[pattern] == nil {
				found = found.and(c.covers(wanted, w.patterns.at[pattern]))
			}
		}
		if found == nil {
			break
		}
	}
	return found
}

func (c *checker) lacks(v variant, name string) bool {
	return c.isLenient && c.isUndeclared(name, v) || slices.ContainsFunc(c.schemasOf(name, v.parts...), (*node).isNothing)
}

func (c *checker) acceptsDependency(d dependency, v variant) findings {
	if !c.spendOn(v, d.name) || c.lacks(v, d.name) {
		return nil
	}
	var given []*node
	for _, w := range v.parts {
		for _, other := range w.dependencies {
			if c.spendOn(variant{}, d.name) && other.name == d.name {
				given = append(given, other.then)
			}
		}
	}
	return c.acceptsWhere(d.then, v, given)
}
