package jsonschema

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	library "github.com/santhosh-tekuri/jsonschema/v6"
	"pgregory.net/rapid"

	"holdfast/internal/protocol/schema"
	"holdfast/tests/harness/sizetest"
)

func init() { sizetest.FixRapidSeed() }

type object = map[string]any

// generator draws from a small set of names and numbers, so that random values often match random schemas. Unlike
// rapid, it draws uniformly.
type generator struct {
	*rand.Rand
	is2020     bool
	subschemas []object
}

func pick[T any](g *generator, among ...T) T { return among[g.IntN(len(among))] }

func (g *generator) name() string { return pick(g, "a", "b", "ab", "c") }

func (g *generator) list(item func() any) []any {
	all := make([]any, 1+g.IntN(3))
	for i := range all {
		all[i] = item()
	}
	return all
}

func (g *generator) object(key func() string, member func() any) object {
	o := object{}
	for range g.IntN(4) {
		o[key()] = member()
	}
	return o
}

func (g *generator) value(depth int) any {
	inner := func() any { return g.value(depth - 1) }
	switch n := g.IntN(5); {
	case depth > 0 && n == 0:
		return g.list(inner)
	case depth > 0 && n < 3:
		return g.object(g.name, inner)
	}
	return pick[any](g, nil, true, false, -1, 0, 1, 2, 3, -0.5, 0.5, 1.5, "", "a", "b", "ab", "abc", []any{}, object{})
}

// schema returns a random schema. A $ref appears only below a property or an item, so that resolving references
// cannot loop.
func (g *generator) schema(depth int, mayRefer bool) any {
	switch n := g.IntN(8); {
	case n == 0:
		return g.IntN(3) == 0
	case n == 1 && mayRefer:
		return object{"$ref": pick(g, "#", "#/definitions/d")}
	}
	return g.keywords(depth, mayRefer)
}

func (g *generator) keywords(depth int, mayRefer bool) object {
	o := object{}
	for range 1 + g.IntN(2+depth) {
		g.addKeyword(o, depth, mayRefer)
	}
	g.subschemas = append(g.subschemas, o)
	return o
}

func (g *generator) addKeyword(o object, depth int, mayRefer bool) {
	member := func() any { return g.schema(depth-1, true) }
	inPlace := func() any { return g.schema(depth-1, mayRefer) }
	switch g.IntN(9 + 13*min(depth, 1)) {
	case 0, 1:
		o["type"] = pick[any](g, "integer", "number", "string", "object", "array", []any{"null", "object"}, []any{"boolean", "integer"})
	case 2:
		o["enum"] = []any{g.value(1), "c"}
	case 3:
		o["const"] = g.value(0)
	case 4:
		o[pick(g, "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum")] = pick(g, -0.5, 0, 1, 1.5, 2)
	case 5:
		o[pick(g, "min", "max")+pick(g, "Length", "Items", "Properties", "Contains")] = g.IntN(3)
	case 6:
		maps.Copy(o, pick(g, object{"multipleOf": pick(g, 0.5, 1, 2)}, object{"pattern": g.name()}, object{"uniqueItems": true}))
	case 7:
		o["required"] = []any{g.name()}
	case 8:
		o[pick(g, "dependencies", "dependentRequired")] = object{g.name(): []any{g.name()}}
	case 9, 10, 11:
		o["properties"] = g.object(g.name, member)
	case 12:
		o["patternProperties"] = g.object(func() string { return pick(g, "^a", "b$", "(?i)A") }, member)
	case 13, 14:
		o["additionalProperties"] = pick(g, false, member())
	case 15:
		o[pick(g, "items", "items", "additionalItems")] = member()
	case 16:
		o[map[bool]string{true: "prefixItems", false: pick(g, "items", "prefixItems")}[g.is2020]] = g.list(member)
	case 17, 18:
		o[pick(g, "allOf", "anyOf", "oneOf", "oneOf")] = g.list(inPlace)
	case 19:
		maps.Copy(o, pick(g, object{"not": inPlace()}, object{"if": inPlace(), pick(g, "then", "else"): inPlace()}))
	case 20:
		o[pick(g, "contains", "propertyNames", "unevaluatedProperties", "unevaluatedItems")] = member()
	case 21:
		o[pick(g, "dependencies", "dependentSchemas")] = object{g.name(): inPlace()}
	}
}

func (g *generator) mutate(o object) {
	keys := slices.Sorted(maps.Keys(o))
	switch n := g.IntN(6); {
	case n == 0:
		inner := maps.Clone(o)
		clear(o)
		o[pick(g, "allOf", "anyOf", "oneOf")] = []any{inner, g.schema(1, false)}
	case n == 1 || len(keys) == 0:
		g.addKeyword(o, 1, false)
	case n == 2:
		delete(o, pick(g, keys...))
	default: // change the value of a keyword
		key, other := pick(g, keys...), object{}
		for other[key] == nil {
			clear(other)
			g.addKeyword(other, 1, false)
		}
		o[key] = other[key]
	}
}

type judged struct {
	schema.Parsed
	validator *library.Schema
}

func (g *generator) compile(t *rapid.T, top, definition object) judged {
	must := func(err error) {
		if err != nil {
			t.Fatalf("%v: %v", top, err)
		}
	}
	top = maps.Clone(top)
	top["definitions"] = object{"d": definition}
	if g.is2020 {
		top["$schema"] = library.Draft2020.String()
	}
	text, err := json.Marshal(top)
	must(err)
	p, err := Parse(schema.Source{Text: string(text)})
	must(err)
	document, err := library.UnmarshalJSON(strings.NewReader(p.Text()))
	must(err)
	c := library.NewCompiler()
	c.UseLoader(nil)
	c.DefaultDraft(library.Draft7)
	must(c.AddResource("test:///top", document))
	validator, err := c.Compile("test:///top")
	must(err)
	return judged{p, validator}
}

func TestCompatibleReaderAcceptsWhatWriterAllows(t *testing.T) {
	sizetest.Slow(t)
	sizetest.SkipSweep(t)
	var pairs, compatible, valid int
	check := func(t *rapid.T, g *generator, reader, writer judged) {
		pairs++
		c := compare(reader.Parsed, writer.Parsed, false)
		if c.Err() != nil || c.Findings != nil {
			return
		}
		compatible++
		if found := compare(reader.Parsed, writer.Parsed, true).Findings; found != nil {
			t.Fatalf("reader %s\nwriter %s\nonly LENIENT finds %v", reader.Text(), writer.Text(), found)
		}
		for range 100 {
			v := g.value(3)
			if writer.validator.Validate(v) != nil {
				continue
			}
			valid++
			if err := reader.validator.Validate(v); err != nil {
				t.Fatalf("reader %s\nwriter %s\nvalue %#v: %v", reader.Text(), writer.Text(), v, err)
			}
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), rapid.Uint64().Draw(t, "stream")))
		for range sizetest.Pick(5, 100) {
			g := &generator{Rand: random, is2020: random.IntN(3) == 0}
			top, definition := g.keywords(1+g.IntN(2), false), g.keywords(1, false)
			targets := append(slices.Clone(g.subschemas), top, top, top)
			versions := []judged{g.compile(t, top, definition)}
			for range 4 {
				g.mutate(pick(g, targets...))
				next := g.compile(t, top, definition)
				for _, old := range versions {
					a, b := old.Parsed.(*parsed).root, next.Parsed.(*parsed).root
					if newChecker(&schema.Comparison{}).isAlike(&a.fingerprint, &b.fingerprint) && g.IntN(10) > 0 {
						continue // Skip most pairs of alike schemas, which are trivial and would dominate the compatible pairs.
					}
					check(t, g, next, old)
					check(t, g, old, next)
				}
				versions = append(versions, next)
			}
		}
	})
	t.Logf("%d pairs, %d compatible, %d valid values", pairs, compatible, valid)
	if compatible < pairs/4 || compatible > pairs*3/4 || valid < 20*compatible {
		t.Error("too few pairs of one verdict, or too few valid values")
	}
}
