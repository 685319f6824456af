package jsonschema

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/protocol/schema"
)

// Schemas as common schema generators write them.
const (
	pydantic = `{"$defs":{"Color":{"enum":["red","blue"],"title":"Color","type":"string"},
		"Cat":{"properties":{"kind":{"const":"cat","type":"string"},"lives":{"type":"integer"}},"required":["kind"],"type":"object"},
		"Dog":{"properties":{"kind":{"const":"dog","type":"string"}},"required":["kind"],"type":"object"},
		"Eel":{"properties":{"kind":{"const":"eel","type":"string"}},"required":["kind"],"type":"object"}},
		"properties":{"name":{"title":"Name","type":"string"},"color":{"$ref":"#/$defs/Color","default":"red"},
		"born":{"anyOf":[{"format":"date","type":"string"},{"type":"null"}],"default":null},
		"pair":{"maxItems":2,"minItems":2,"prefixItems":[{"type":"boolean"},{"$ref":"#/$defs/Color"}],"type":"array"},
		"pet":{"discriminator":{"propertyName":"kind"},"oneOf":[{"$ref":"#/$defs/Cat"},{"$ref":"#/$defs/Dog"}]}},
		"required":["name","pet"],"title":"User","type":"object"}`
	jackson = `{"$schema":"http://json-schema.org/draft-07/schema#","title":"User","type":"object","additionalProperties":false,
		"properties":{"age":{"type":"integer"},"home":{"oneOf":[{"type":"null","title":"Not included"},{"$ref":"#/definitions/Home"}]}},
		"required":["age"],"definitions":{"Home":{"type":"object","additionalProperties":false,
		"properties":{"next":{"oneOf":[{"type":"null","title":"Not included"},{"$ref":"#/definitions/Home"}]}}}}}`
	connect = `{"type":"object","title":"db.Value","properties":{"id":{"type":"integer","connect.index":0,"connect.type":"int32"},
		"price":{"connect.index":1,"oneOf":[{"type":"null"},{"type":"number","connect.type":"bytes","connect.parameters":{"scale":"2"}}]}}}`
	snowplow = `{"$schema":"http://iglucentral.com/schemas/com.snowplowanalytics.self-desc/schema/jsonschema/1-0-0#",
		"self":{"vendor":"com.shop","name":"order","version":"1-0-0"},"properties":{"n":{"minimum":0,"exclusiveMinimum":true}},
		"type":"object","additionalProperties":false}`
	invopop = `{` + v2020 + `"$id":"https://example.com/user","$ref":"#/$defs/User","$defs":{"User":{"properties":{"id":{"type":"integer"},
		"friends":{"items":{"$ref":"#/$defs/User"},"type":"array"},"tags":{"additionalProperties":{"type":"string"},"type":"object"}},
		"additionalProperties":false,"type":"object","required":["id"]}}}`
)

// change is a schema edit. `backward` and `forward` are substrings of the expected findings, or empty if that
// direction is compatible.
type change struct{ before, after, backward, forward string }

func edit(text, from, to, backward, forward string) change {
	return change{text, strings.ReplaceAll(text, from, to), backward, forward}
}

var changes = []change{
	edit(pydantic, `Color`, `Colour`, "", ""),
	edit(pydantic, `"blue"`, `"blue","green"`, "", `the writer allows "green"`),
	edit(pydantic, `"Name","type":"string"`, `"Name","anyOf":[{"type":"string"},{"type":"null"}]`, "", "#/properties/name"),
	edit(pydantic, `["name","pet"]`, `["pet"]`, "", `requires "name"`),
	edit(pydantic, `"lives":`, `"toy":{"type":"string"},"lives":`, "LENIENT", ""),
	edit(pydantic, `Dog"}`, `Dog"},{"$ref":"#/$defs/Eel"}`, "", `the objects of its "#/$defs/Eel"`),
	edit(pydantic, `"format":"date",`, ``, "", `"format"`),
	edit(pydantic, `boolean`, `string`, typeMismatch, typeMismatch),
	edit(jackson, `"next":`, `"zip":{"oneOf":[{"type":"null"},{"type":"string"}]},"next":`, "", `the property "zip"`),
	edit(jackson, `{"type":"integer"}`, `{"oneOf":[{"type":"null"},{"type":"number"}]}`, "", "allows null"),
	edit(connect, `int32`, `int64`, "", "connect.type"),
	edit(connect, `"2"`, `"3"`, "connect.parameters", "connect.parameters"),
	edit(connect, `"price":{"connect.index":1`, `"n":{"connect.index":1,"type":"string"},"price":{"connect.index":2`, "LENIENT", ""),
	edit(invopop, `"tags":`, `"any":true,"tags":`, "", propertyMissing),
	edit(invopop, `{"type":"string"}`, `true`, "", objectClosed),
	edit(invopop, `integer`, `number`, "", "numbers with a fraction"),
	{`{"type":"integer","exclusiveMinimum":0}`, `{"type":"integer","minimum":1}`, "", ""},
	{`{` + v4 + `"maximum":100,"exclusiveMaximum":true}`, `{"maximum":100}`, "", `"maximum" is 100`},
	{`{"multipleOf":0.3}`, `{"multipleOf":0.1}`, "", "multipleOf"},
	{`{"enum":["ab","ac"]}`, `{"pattern":"^a","maxLength":2}`, "", valueMissing},
	{`{"pattern":"(?!a)","maxLength":2}`, `{"pattern":"(?!a)"}`, "", boundNarrowed},
	{`{"pattern":"a"}`, `{"pattern":"b"}`, patternChanged, patternChanged},
	{`{"type":["boolean","null"]}`, `{"enum":[null,true,false]}`, "", ""},
	{`{"items":[{"type":"null"}],"additionalItems":false}`, `{` + v2020 + `"prefixItems":[{"type":"null"}]}`, "", "at most 1"},
	{`{"dependencies":{"a":["b","c"]}}`, `{` + v2020 + `"dependentRequired":{"a":["b"]}}`, "", `requires "c"`},
	{`{"allOf":[{"required":["a"]},{"required":["b"]}]}`, `{"required":["b","a"]}`, "", ""},
	{`{"not":{"enum":[1,2]}}`, `{"not":{"const":1}}`, "", `"not"`},
	{`{"type":"integer"}`, `{"oneOf":[{"type":"integer"},{"type":"number"}]}`, branchesOverlap, typeMismatch},
	{`{"oneOf":[{"required":["a"]},{"required":["b"]}]}`, `{"oneOf":[{"required":["b"]},{"required":["a"]}]}`, "", ""},
	edit(`{"patternProperties":{"(?!a)":{"type":"integer"}},"properties":{"b":{}}}`, `integer`, `number`, "", typeMismatch),
	edit(`{"type":"integer","nullable":true}`, `integer`, `number`, "", typeMismatch),
	edit(`{"type":"integer","nullable":true}`, `true`, `false`, `"nullable"`, `"nullable"`),
	edit(`{"type":"integer","nullable":true}`, `,"nullable":true`, ``, `"nullable"`, `"nullable"`),
	edit(`{"format":"date","formatMinimum":"2020-01-01"}`, `2020`, `2021`, `"formatMinimum"`, `"formatMinimum"`),
	edit(`{"type":"integer","connect.optional":true}`, `true`, `false`, `"connect.optional"`, `"connect.optional"`),
	edit(`{"type":"integer","version":"1.0.0"}`, `1.0.0`, `1.1.0`, "", ""),
	edit(`{"properties":{"a":{"type":"string","x-pii":true}}}`, `,"x-pii":true`, ``, "", ""),
	edit(`{"items":{"$ref":"#/components/a"},"components":{"a":{"type":"integer"}}}`, `integer`, `number`, "", typeMismatch),
	edit(snowplow, `"1-0-0"},"properties":{`, `"1-0-1"},"properties":{"note":{"type":"string"},`, "", propertyMissing),
	edit(`{"contains":{"$ref":"#/$defs/a"},"$defs":{"a":{"const":1}}}`, `1`, `2`, `"contains"`, `"contains"`),
	edit(`{`+v2020+`"properties":{"a":{}},"unevaluatedProperties":false}`, `"a"`, `"b"`, "unevaluated", "unevaluated"),
	{`{"if":true,"then":{"properties":{"a":{"const":1}}}}`, `{"properties":{"a":{"type":"string"}}}`, typeMismatch, `"if"`},
	{`{"oneOf":[{"type":["null","string"]},{"type":"null"}]}`, `{"oneOf":[{"type":"null"},{"type":["null","string"]}]}`, "", ""},
	{`{"patternProperties":{"(?=a)":{}},"additionalProperties":false}`, `{"properties":{"a":{"type":"null"}}}`, typeMismatch, objectClosed},
}

// The reader's first branch proves c compatible by assuming that b is, and that assumption then fails. The second
// branch must not reuse the proof.
func TestProofFallsWithItsAssumption(t *testing.T) {
	const defs = `"$defs":{"a":{"items":{"$ref":"#/$defs/b"}},"b":{"allOf":[{"$ref":"#/$defs/c"}],"maximum":%d},
		"c":{"items":{"$ref":"#/$defs/a"}}}}`
	reader := mustParse(t, fmt.Sprintf(`{"anyOf":[{"$ref":"#/$defs/a"},{"items":{"$ref":"#/$defs/c"}}],`+defs, 1))
	expect(t, reader, mustParse(t, fmt.Sprintf(`{"$ref":"#/$defs/a",`+defs, 2)), boundNarrowed)
}

func expect(t *testing.T, reader, writer schema.Parsed, want string) {
	t.Helper()
	for _, isLenient := range []bool{false, true} {
		if isLenient && want == "LENIENT" {
			want = ""
		}
		c := compare(reader, writer, isLenient)
		if got := fmt.Sprint(c.Findings); c.Err() != nil || (c.Findings == nil) != (want == "") || !strings.Contains(got, want) {
			t.Errorf("reader %s\nwriter %s\nlenient %t: got %s, %v; want %q", reader.Text(), writer.Text(), isLenient, got, c.Err(), want)
		}
	}
}

func TestChanges(t *testing.T) {
	for _, c := range changes {
		before, after := mustParse(t, c.before), mustParse(t, c.after)
		expect(t, after, before, c.backward)
		expect(t, before, after, c.forward)
	}
}

func TestChangesInImports(t *testing.T) {
	for _, c := range []struct{ id, ref, name string }{
		{"", "a.json", "a.json"},
		{"", "./x/a.json#/items", "x/a.json"},
		{"", "https://example.com/a.json", "https://example.com/a.json"},
		{"https://example.com/x/top.json", "a.json", "a.json"},
		{"https://example.com/x/top.json", "../a.json", "https://example.com/a.json"},
		{"urn:top", "a.json", "a.json"},
	} {
		with := func(typ string) schema.Parsed {
			return mustParse(t, fmt.Sprintf(`{"$id":%q,"items":{"$ref":%q}}`, c.id, c.ref),
				schema.Import{Name: "leaf.json", Text: `{"type":"` + typ + `"}`},
				schema.Import{Name: c.name, Text: `{"items":{"$ref":"leaf.json"},"properties":{"next":{"$ref":"#"}}}`})
		}
		expect(t, with("number"), with("integer"), "")
		expect(t, with("integer"), with("number"), "leaf.json#")
	}
	_, err := Parse(schema.Source{Text: `{"$ref":"a"}`, Imports: []schema.Import{{Name: "a", Text: `true`}, {Name: "a", Text: `false`}}})
	if !strings.Contains(fmt.Sprint(err), errAmbiguous.Error()) {
		t.Errorf("a name with two meanings: %v", err)
	}
}
