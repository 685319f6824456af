package jsonschema

import (
	"slices"
	"strings"
)

const nodesMax = 50_000

// extensions are the keywords outside the supported drafts that some validator enforces: those of OpenAPI, of draft 3,
// and of Ajv's plugins.
var extensions = strings.Fields(`nullable x-nullable divisibleBy disallow extends propertyDependencies
	formatMinimum formatMaximum formatExclusiveMinimum formatExclusiveMaximum range exclusiveRange regexp transform typeof instanceof
	uniqueItemProperties allRequired anyRequired oneRequired patternRequired prohibited deepProperties deepRequired
	select selectCases selectDefault`)

// connectAnnotations are the keywords of Kafka Connect that do not change how Connect converts a value.
var connectAnnotations = strings.Fields(`connect.index connect.name connect.doc connect.version connect.default`)

// isAnnotation reports whether the compatibility check ignores a keyword, because validators and Kafka Connect do.
// A subschema below such a keyword is still compared if a $ref points to the subschema.
func isAnnotation(keyword string) bool {
	if strings.HasPrefix(keyword, "connect.") {
		return slices.Contains(connectAnnotations, keyword)
	}
	_, isKnown := grammar[keyword]
	return !isKnown && !slices.Contains(extensions, keyword)
}

var typeKinds = map[string]kinds{
	"null": nullKind, "boolean": booleanKind, "integer": integerKind, "number": numberKinds,
	"string": stringKind, "array": arrayKind, "object": objectKind,
}

type syntax struct {
	isWellFormed func(*value) bool
	since        draft
	isMap        bool // isMap is true if the keyword's value is an object with user-chosen keys.
}

// grammar describes the known JSON Schema keywords. A keyword with a malformed value, which only passes lax
// parsing, is treated as unknown.
var grammar = map[string]syntax{
	"$ref":                  {(*value).isString, draft4, false},
	"$recursiveRef":         {(*value).isString, draft2019, false},
	"$dynamicRef":           {(*value).isString, draft2020, false},
	"$defs":                 {isSchemaMap, draft4, true},
	"definitions":           {isSchemaMap, draft4, true},
	"type":                  {func(v *value) bool { return isType(v) || v.holds(arrayKind, isType) && len(v.members) > 0 }, draft4, false},
	"enum":                  {isOf(arrayKind), draft4, false},
	"const":                 {isOf(allKinds), draft6, false},
	"minimum":               {isOf(numberKinds), draft4, false},
	"maximum":               {isOf(numberKinds), draft4, false},
	"exclusiveMinimum":      {isOf(numberKinds | booleanKind), draft4, false},
	"exclusiveMaximum":      {isOf(numberKinds | booleanKind), draft4, false},
	"multipleOf":            {func(v *value) bool { return v.is(numberKinds) && v.number().Sign() > 0 }, draft4, false},
	"minLength":             {isOf(integerKind), draft4, false},
	"maxLength":             {isOf(integerKind), draft4, false},
	"pattern":               {(*value).isString, draft4, false},
	"format":                {(*value).isString, draft4, false},
	"items":                 {func(v *value) bool { return v.isSchema() || isSchemaList(v) }, draft4, false},
	"prefixItems":           {isSchemaList, draft2020, false},
	"additionalItems":       {(*value).isSchema, draft4, false},
	"unevaluatedItems":      {(*value).isSchema, draft2019, false},
	"minItems":              {isOf(integerKind), draft4, false},
	"maxItems":              {isOf(integerKind), draft4, false},
	"uniqueItems":           {isOf(booleanKind), draft4, false},
	"contains":              {(*value).isSchema, draft6, false},
	"minContains":           {isOf(integerKind), draft2019, false},
	"maxContains":           {isOf(integerKind), draft2019, false},
	"properties":            {isSchemaMap, draft4, true},
	"patternProperties":     {isSchemaMap, draft4, true},
	"additionalProperties":  {(*value).isSchema, draft4, false},
	"unevaluatedProperties": {(*value).isSchema, draft2019, false},
	"propertyNames":         {(*value).isSchema, draft6, false},
	"required":              {(*value).isNames, draft4, false},
	"minProperties":         {isOf(integerKind), draft4, false},
	"maxProperties":         {isOf(integerKind), draft4, false},
	"dependencies":          {isDependencies, draft4, true},
	"dependentRequired":     {isDependencies, draft2019, true},
	"dependentSchemas":      {isSchemaMap, draft2019, true},
	"allOf":                 {isSchemaList, draft4, false},
	"anyOf":                 {isSchemaList, draft4, false},
	"oneOf":                 {isSchemaList, draft4, false},
	"not":                   {(*value).isSchema, draft4, false},
	"if":                    {(*value).isSchema, draft7, false},
	"then":                  {(*value).isSchema, draft7, false},
	"else":                  {(*value).isSchema, draft7, false},
	"connect.type":          {(*value).isString, draft4, false},
	"connect.parameters":    {isOf(objectKind), draft4, false},
}

func isOf(k kinds) func(*value) bool { return func(v *value) bool { return v.is(k) } }
func isType(v *value) bool           { return v.isString() && typeKinds[v.text] != 0 }
func isSchemaMap(v *value) bool      { return v.holds(objectKind, (*value).isSchema) }
func isSchemaList(v *value) bool     { return v.holds(arrayKind, (*value).isSchema) && len(v.members) > 0 }

func isDependencies(v *value) bool {
	return v.holds(objectKind, func(m *value) bool { return m.isSchema() || m.isNames() })
}

func (b *builder) newNode(v *value) *node {
	n := &node{id: len(b.nodes), place: v.place, kinds: allKinds}
	b.nodes = append(b.nodes, n)
	if len(b.nodes) > nodesMax {
		b.fail(v, "the schema and its references have more than %d subschemas", nodesMax)
	}
	return n
}

func (b *builder) build(v *value, s *scope) *node {
	if b.err != nil {
		return anything
	}
	if n := b.built[v]; n != nil {
		return n
	}
	n := b.newNode(v)
	s = b.enter(v, s)
	b.built[v], b.scopes[v] = n, s
	switch {
	case v.isNames(): // A list of names is the value of a dependency, and means the same as "required".
		n.addLiteral("required", v, v)
	case v.is(booleanKind) && !v.isTrue():
		n.kinds = 0
		n.mark("false")
	case len(v.members) > 0:
		if !s.isLax {
			b.validate(v, s.draft)
		}
		for _, m := range v.members {
			b.classifyKeyword(n, m, v, s)
		}
	}
	return n
}

// classifyKeyword adds the keyword v of `object` to the node n. The keyword is ignored as an annotation, recorded
// as unknown, added to n.draftIgnored, or added as a normal constraint.
func (b *builder) classifyKeyword(n *node, v, object *value, s *scope) {
	known, isKnown := grammar[v.name]
	switch {
	case isAnnotation(v.name):
	case v.is(objectKind) && (v.name == "$defs" || v.name == "definitions"):
		for _, m := range v.members {
			if m.isSchema() {
				b.build(m, s)
			}
		}
	case !isKnown || !known.isWellFormed(v):
		r := n.rule(v.name, allKinds)
		r.isUnknown = true
		form := v.form()
		r.mark(form)
		// A $ref inside a malformed keyword is not followed, and its target may have changed. So the digest of all
		// documents is included.
		if isKnown && strings.Contains(form, `"$ref"`) {
			r.mark(string(b.sourceDigest[:]))
		}
	case known.since > s.draft, s.draft < draft2019 && v.name != "$ref" && object.get("$ref").isString():
		if n.draftIgnored == nil {
			n.draftIgnored = b.newNode(object)
			n.mark("disputed")
			n.children = append(n.children, &n.draftIgnored.fingerprint)
		}
		b.addKeyword(n.draftIgnored, v, object, s)
	default:
		b.addKeyword(n, v, object, s)
	}
}

func (b *builder) buildChild(of *fingerprint, v *value, s *scope) *node {
	child := b.build(v, s)
	of.mark("child " + v.name)
	of.children = append(of.children, &child.fingerprint)
	return child
}

func (b *builder) buildChildren(n *node, v *value, s *scope) (children []*node) {
	n.mark("begin " + v.name)
	for _, m := range v.members {
		children = append(children, b.buildChild(&n.fingerprint, m, s))
	}
	n.mark("end")
	return children
}

func (b *builder) addKeyword(n *node, v, object *value, s *scope) {
	switch v.name {
	case "$ref", "$dynamicRef", "$recursiveRef":
		b.refs = append(b.refs, reference{n, v, s})
	case "allOf":
		n.allOf = b.buildChildren(n, v, s)
	case "anyOf":
		n.anyOf = b.buildChildren(n, v, s)
	case "oneOf":
		n.oneOf = b.buildChildren(n, v, s)
	case "not":
		n.not = b.buildChild(&n.fingerprint, v, s)
	case "items", "prefixItems":
		if v.is(arrayKind) {
			n.prefix = b.buildChildren(n, v, s)
		} else {
			n.items = b.buildChild(&n.fingerprint, v, s)
		}
	case "additionalItems":
		if object.get("items").is(arrayKind) {
			n.items = b.buildChild(&n.fingerprint, v, s)
		}
	case "properties":
		for at, child := range b.buildChildren(n, v, s) {
			n.properties.put(v.members[at].name, child)
			if child.values != nil {
				n.discriminators = append(n.discriminators, v.members[at].name)
			}
		}
	case "patternProperties":
		for at, child := range b.buildChildren(n, v, s) {
			b.checkPattern(v, v.members[at].name, s)
			n.patterns.put(v.members[at].name, child)
		}
	case "additionalProperties":
		n.additional = b.buildChild(&n.fingerprint, v, s)
	case "propertyNames":
		n.propertyNames = b.buildChild(&n.fingerprint, v, s)
	case "dependencies", "dependentRequired", "dependentSchemas":
		for at, child := range b.buildChildren(n, v, s) {
			n.dependencies = append(n.dependencies, dependency{v.members[at].name, child})
		}
	case "pattern":
		b.checkPattern(v, v.text, s)
		n.addLiteral(v.name, v, object)
	default:
		b.addRule(n, v, object, s)
	}
}

func (b *builder) addRule(n *node, v, object *value, s *scope) {
	switch v.name {
	case "if", "then", "else":
		r := n.rule("if", allKinds)
		r.inPlace = append(r.inPlace, b.buildChild(&r.fingerprint, v, s))
	case "contains":
		b.buildChild(&n.rule("contains", arrayKind).fingerprint, v, s)
	case "minContains", "maxContains":
		n.rule("contains", arrayKind).mark(v.name + v.text)
	case "unevaluatedProperties", "unevaluatedItems":
		k := objectKind
		if v.name == "unevaluatedItems" {
			k = arrayKind
		}
		r := n.rule(v.name, k)
		b.buildChild(&r.fingerprint, v, s)
		r.mark(drafts[s.draft].String())
		// The meaning of an "unevaluated" keyword depends on all of its sibling keywords.
		r.children = append(r.children, &b.built[object].fingerprint)
	case "format":
		n.rule(v.name, stringKind|numberKinds).mark(v.text)
	case "connect.type":
		r := n.rule(v.name, allKinds&^nullKind)
		r.text = clip(v.text)
		r.mark(v.text)
	case "connect.parameters": // Of the Connect parameters, only a decimal's scale changes the meaning of a value.
		if scale := v.get("scale"); scale != nil {
			n.rule(v.name, allKinds&^nullKind).mark(scale.form())
		}
	default:
		n.addLiteral(v.name, v, object)
	}
}

// addLiteral adds a keyword that has no subschema, such as "type" or "minimum", to the node.
func (n *node) addLiteral(keyword string, v, object *value) {
	n.mark(keyword + ":" + v.form())
	switch keyword {
	case "type":
		n.kinds = typeKinds[v.text]
		for _, m := range v.members {
			n.kinds |= typeKinds[m.text]
		}
	case "const":
		n.allowOnly(v)
	case "enum":
		n.allowOnly(v.members...)
	case "required":
		for _, m := range v.members {
			n.required.put(m.text, true)
		}
	case "pattern":
		n.pattern = v.text
	case "uniqueItems":
		n.isUnique = v.isTrue()
	case "multipleOf":
		n.multipleOf = v.number()
	case "minimum":
		n.limit(numberKinds, v, object.get("exclusiveMinimum").isTrue())
	case "maximum":
		n.limit(numberKinds, v, object.get("exclusiveMaximum").isTrue())
	case "exclusiveMinimum", "exclusiveMaximum":
		if v.is(numberKinds) {
			n.limit(numberKinds, v, true)
		}
	case "minLength", "maxLength":
		n.limit(stringKind, v, false)
	case "minItems", "maxItems":
		n.limit(arrayKind, v, false)
	case "minProperties", "maxProperties":
		n.limit(objectKind, v, false)
	}
}

func (n *node) allowOnly(values ...*value) {
	before := n.values
	n.values = &orderedMap[digest, *constant]{}
	for _, v := range values {
		if c := newConstant(v); before == nil || before.at[c.digest] != nil {
			n.values.put(c.digest, c)
		}
	}
}

func (n *node) limit(measure kinds, v *value, isExclusive bool) {
	side := upper
	if strings.HasPrefix(v.name, "min") || v.name == "exclusiveMinimum" {
		side = lower
	}
	if n.limits == nil {
		n.limits = map[kinds]interval{}
	}
	var i interval
	i[side] = &bound{at: v.number(), isExclusive: isExclusive, source: v}
	n.limits[measure] = n.limits[measure].intersect(i)
}
