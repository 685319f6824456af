package avsc_test

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"holdfast/internal/protocol/avsc"
	"holdfast/internal/protocol/schema"
	"holdfast/tests/harness/sizetest"
)

func source(text string, imports ...string) schema.Source {
	s := schema.Source{Text: text}
	for i, imported := range imports {
		s.Imports = append(s.Imports, schema.Import{Name: fmt.Sprint("import", i), Text: imported})
	}
	return s
}

// parse parses a schema, and also checks that its stored text parses to the same schema.
func parse(t interface{ Fatalf(string, ...any) }, s schema.Source) schema.Parsed {
	p, err := avsc.Parse(s)
	if err != nil {
		t.Fatalf("%.2000s: %v", s.Text, err)
	}
	s.Text = p.Text()
	if again, err := avsc.Parse(s); err != nil || !bytes.Equal(again.Form(), p.Form()) || again.Text() != p.Text() {
		t.Fatalf("%.2000s is another schema when it is parsed again: %v", s.Text, err)
	}
	return p
}

func record(name string, fields ...string) string {
	return fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(fields, ","))
}

// field returns the JSON of a record field. `rest` is the type, optionally followed by further attributes.
func field(name, rest string) string { return fmt.Sprintf(`{"name":%q,"type":%s}`, name, rest) }
func holder(rest string) string      { return record("R", field("a", rest)) }
func enum(rest string) string        { return `{"type":"enum","name":"E","symbols":` + rest + `}` }
func fixed(rest string) string       { return `{"type":"fixed","size":1,"name":` + rest + `}` }

func many(n int, item func(i int) string) string {
	items := make([]string, n)
	for i := range items {
		items[i] = item(i)
	}
	return strings.Join(items, ",")
}

func read(tb testing.TB, name string) string {
	tb.Helper()
	b, err := os.ReadFile("testdata/" + name)
	if err != nil {
		tb.Fatal(err)
	}
	return strings.TrimSpace(string(b))
}

// No flag regenerates these golden files, because a change to the canonical form would change every schema's id.
func TestForm_IsFrozen(t *testing.T) {
	for _, name := range []string{"order", "connect"} {
		p := parse(t, source(read(t, name+".avsc")))
		if string(p.Form()) != read(t, name+".form") {
			t.Errorf("%s.form is now %s", name, p.Form())
		}
		if p.Text() != read(t, name+".text") {
			t.Errorf("%s.text is now %s", name, p.Text())
		}
	}
}

// Each row of meanings holds equivalent spellings of one schema.
var meanings = [][]string{
	{`"string"`, ` { "type" : "string" } // text`, `/*"*/"str\u0069ng"`, `{"type":"string","doc":"x"}`},
	{`["string"]`}, {`["null","int"]`}, {`["int","null"]`}, {`[]`},
	{`{"type":"string","avro.java.string":"String"}`},
	{`{"type":"bytes","logicalType":"decimal","scale":2}`}, {`{"type":"bytes","logicalType":"decimal","scale":3}`},
	{`{"type":"int","p":{"a":1,"b":2}}`, `{"p":{"b":2,"a":1},"type":"int"}`},
	{fixed(`"a.F"`), fixed(`"F","namespace":"a"`), fixed(`"a.F","namespace":"b"`), fixed(`"a.F","aliases":[],"doc":""`)},
	{fixed(`"F"`), fixed(`".F"`), fixed(`"F","namespace":null,"doc":null`)},
	{fixed(`"F","doc":"\"//a"`)}, {fixed(`"F","doc":"\"//b"`)}, {fixed(`"Größe"`)},
	{fixed(`"a.F","aliases":["G","H"]`), fixed(`"a.F","aliases":["a.H","G","G"]`)}, {fixed(`"a.F","aliases":[".G","H"]`)},
	{holder(`"double"`), holder(`"double","order":"ascending"`)}, {holder(`"double","order":"ignore"`)},
	{holder(`"double","default":10`), holder(`"double","default":10.0`), holder(`"double","default":0.1E+2`)},
	{holder(`"double","default":1`), holder(`"double","default":"1"`)}, {holder(`"double","default":-1`)},
	{holder(`"double","default":"NaN"`)}, {holder(`"null"`)}, {holder(`"null","default":null`)},
	{holder(`"long","default":9007199254740992`)}, {holder(`"long","default":9007199254740993`)},
	{enum(`["A","B"]`)}, {enum(`["B","A"]`)}, {enum(`["A","B"],"default":"A"`)},
	{record("a.int", field("a", `["int","a.int"]`))},
	{record("a.R", field("a", fixed(`".R"`)), field("b", `".R"`))}, {record("a.R", field("a", fixed(`".R"`)), field("b", `"R"`))},
	{record("a.R", field("a", fixed(`"F"`)), field("b", `"F"`)), record("a.R", field("a", `{"type":"a.F"}`), field("b", fixed(`"F"`))),
		record("a.R", field("a", fixed(`"F"`)), field("b", fixed(`"a.F"`)))},
}

func TestForm_IsEqualExactlyForOneMeaning(t *testing.T) {
	seen := map[string]string{}
	for _, spellings := range meanings {
		form := string(parse(t, source(spellings[0])).Form())
		if other, has := seen[form]; has {
			t.Errorf("%s has the form of %s", spellings[0], other)
		}
		seen[form] = spellings[0]
		for _, text := range spellings[1:] {
			if got := parse(t, source(text)).Form(); string(got) != form {
				t.Errorf("%s has the form %s, want %s", text, got, form)
			}
		}
	}
}

var faults = []struct {
	text, want string
	isTakenLax bool
}{
	{``, "not JSON", false}, {`{"type":"int",}`, "not JSON", false}, {`["int"}`, "not JSON", false}, {`"int" /*`, "more text", false},
	{`[null]`, "in quotes", false}, {`[["int"]]`, "holds a union", false}, {`{"type":"array"}`, `"items" is missing`, false},
	{holder(`"Int"`), `"Int" is unknown`, false}, {fixed(`""`), "missing or empty", false}, {fixed(`"int"`), "primitive", false},
	{fixed(`"` + strings.Repeat("a", 513) + `"`), "512 bytes", false}, {`{"type":"fixed","name":"F","size":-1}`, "size", false},
	{holder(fixed(`"R"`)), "two different definitions", false}, {enum(`[1]`), "list of strings", false},
	{record("R", field("a", `"int"`), field("a", `"int"`)), `in "R.a": two fields`, false},
	{`{"type":"int","type":"long"}`, `"type" twice`, true}, {`["int","int"]`, "int twice", true}, {fixed("\"\xff\""), "UTF-8", true},
	{fixed(`"a-b"`), "valid name", true}, {record("R", field("1", `"int"`)), "valid name", true}, {enum(`["a b"]`), "valid name", true},
	{fixed(`"\u001b.F"`), `"\x1b" has a control`, true}, {`{"type":{"type":"int"}}`, "is a string", true},
	{enum(`["A","A"]`), "twice", true}, {enum(`["A"],"default":"B"`), "not one of", true},
	{holder(`"int","order":"up"`), "ascending", true}, {holder(`"int","aliases":"b"`), "aliases", true},
	{holder(`"int","default":null`), `union with "null"`, true}, {holder(`"int","default":2147483648`), "not a value", true},
	{holder(`"long","default":1.5`), "not a value", true}, {holder(`["null","int"],"default":"null"`), "not a value", true},
	{holder(`{"type":"array","items":"int"},"default":[1,true]`), "not a value", true},
	{holder(`{"type":"map","values":"int"},"default":{"k":[]}`), "not a value", true},
	{holder(record("S", field("b", `"int"`)) + `,"default":{}`), "not a value", true}, {holder(`"R","default":{}`), "not a value", true},
}

func TestParse_NamesTheFault(t *testing.T) {
	for _, c := range faults {
		if _, err := avsc.Parse(source(c.text)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %s", c.text, err, c.want)
		}
		if _, err := avsc.Parse(schema.Source{Text: c.text, IsLax: true}); (err == nil) != c.isTakenLax {
			t.Errorf("%s, lax: %v", c.text, err)
		}
	}
}

func TestParse_Imports(t *testing.T) {
	const top = `["Left","Right"]`
	small, large := enum(`["A"]`), enum(`["A","B"]`)
	left, right := record("Left", field("lax-name", `"E"`)), record("Right", field("e", `"E"`))
	old, grown := parse(t, source(top, small, left, right)), parse(t, source(top, large, left, right))
	if string(old.Form()) != top || old.Text() != top {
		t.Errorf("the imports are in %s or %s", old.Form(), old.Text())
	}
	if got := verdict(t, old, grown); got != "MISSING_ENUM_SYMBOLS E" {
		t.Errorf("a change in an import: %q", got)
	}
	parse(t, source(top, record("Left", field("e", small)), record("Right", field("e", small))))
	for want, s := range map[string]schema.Source{
		`reference "import2": the type "E" has two`:    source(top, small, left, large, right),
		`reference "import0": the type "E" is unknown`: source(small, left),
		"101 references": source(top, make([]string, 101)...),
	} {
		if _, err := avsc.Parse(s); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

func TestParse_LargeInputTakesLittleWork(t *testing.T) {
	fork := field("a", `["A","B"]`)
	chain := many(5000, func(i int) string { return record(fmt.Sprint("R", i), field("a", fmt.Sprintf(`"R%d"`, (i+1)%5000))) })
	for _, c := range []struct{ text, want string }{
		{strings.Repeat(" ", schema.BytesMax) + `"int"`, "at most 1048576"},
		{strings.Repeat("[", schema.BytesMax), "100 levels"},
		{strings.Repeat("/* ", 300_000), "not JSON"},
		{strings.Repeat(`{"type":"array","items":`, 100) + `"int"` + strings.Repeat("}", 100), "100 levels"},
		{"[" + chain + "]", "100 levels"},
		{holder("[" + record("A", fork) + "," + record("B", fork) + `],"default":` +
			strings.Repeat(`{"a":`, 60) + "1" + strings.Repeat("}", 60)), "steps"},
		{`{"type":"int",` + many(80_000, func(i int) string { return fmt.Sprintf(`"%d":1`, i) }) + "}", "<nil>"},
		{enum("[" + many(100_000, func(i int) string { return fmt.Sprintf(`"S%d"`, i) }) + "]"), "<nil>"},
		{`{"type":"int","p":1e999999999}`, "<nil>"},
	} {
		var err error
		work := sizetest.CPUTime(t, func() { _, err = avsc.Parse(source(c.text)) })
		t.Logf("%.30q: %v", c.text, work)
		if !strings.Contains(fmt.Sprint(err), c.want) || work > 10*time.Second {
			t.Errorf("%.60s: %v after %v, want %s", c.text, err, work, c.want)
		}
	}
}

// A schema must keep its canonical form when it is stored or imported, and a schema that passes strict parsing must
// be compatible with itself.
func FuzzParse(f *testing.F) {
	f.Add(read(f, "order.avsc"), `"int"`)
	f.Add(holder(`"E"`), enum(`["A"]`))
	for _, spellings := range meanings {
		f.Add(spellings[len(spellings)-1], spellings[0])
	}
	for _, c := range faults {
		f.Add(c.text, `"int"`)
	}
	f.Fuzz(func(t *testing.T, text, imported string) {
		s := source(text, imported)
		_, strictErr := avsc.Parse(s)
		s.IsLax = true
		if _, err := avsc.Parse(s); err != nil && strictErr != nil {
			return
		}
		lax := parse(t, s)
		found := verdict(t, lax, lax)
		if strictErr != nil {
			return
		}
		if strict := parse(t, source(text, imported)); !bytes.Equal(strict.Form(), lax.Form()) {
			t.Errorf("strict %s, lax %s", strict.Form(), lax.Form())
		}
		if found != "" && !strings.Contains(found, "AMBIGUOUS_FIELD_ALIAS") {
			t.Errorf("it does not read itself: %s", found)
		}
	})
}
