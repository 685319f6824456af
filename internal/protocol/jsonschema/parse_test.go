package jsonschema

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/internal/protocol/schema"
	"holdfast/tests/harness/sizetest"
)

const (
	v4    = `"$schema":"http://json-schema.org/draft-04/schema#",`
	v2020 = `"$schema":"https://json-schema.org/draft/2020-12/schema",`
)

func mustParse(t testing.TB, text string, imports ...schema.Import) schema.Parsed {
	t.Helper()
	p, err := Parse(schema.Source{Text: text, Imports: imports})
	if err != nil {
		t.Fatalf("%s: %v", clip(text), err)
	}
	return p
}

func compare(reader, writer schema.Parsed, isLenient bool) *schema.Comparison {
	c := &schema.Comparison{IsLenient: isLenient}
	reader.Reads(writer, c)
	return c
}

// Schema ids are derived from canonical forms, so no flag regenerates the golden file.
func TestFormsAreFrozen(t *testing.T) {
	golden, err := os.ReadFile("testdata/forms.golden")
	if err != nil {
		t.Fatal(err)
	}
	for pair := range strings.SplitSeq(strings.TrimSpace(string(golden)), "\n\n") {
		text, want, _ := strings.Cut(pair, "\n")
		if got := mustParse(t, text).Form(); string(got) != want {
			t.Errorf("the form is\n%s, want\n%s", got, want)
		}
	}
}

func TestTextKeepsOrderAndSpelling(t *testing.T) {
	if got := mustParse(t, "{\"title\": \"a <b>\",\n \"minimum\": 1.0}").Text(); got != `{"title":"a <b>","minimum":1.0}` {
		t.Error(got)
	}
}

var validity = []struct {
	text, err string
	isLaxFine bool
}{
	{`{"pattern":"^(?!a)(?<=b)[(]\\1","patternProperties":{"(?=x)":{}}}`, "", true},
	{`{"$ref":"http://json-schema.org/draft-07/schema#"}`, "", true},
	{`{"$id":"urn:a:b","items":{"$ref":"urn:a:b#/$defs/a~1b%20"},"$defs":{"a/b ":{}}}`, "", true},
	{`{` + v2020 + `"items":{"$ref":"#a"},"$defs":{"x":{"$anchor":"a"}}}`, "", true},
	{`{` + v4 + `"minimum":1,"exclusiveMinimum":true}`, "", true},
	{``, "JSON", false},
	{`{} {}`, "JSON", false},
	{`[]`, "an object, true or false", false},
	{"{\"title\":\"\xff\"}", "UTF-8", false},
	{`{"maximum":1e999999999}`, "exponent", false},
	{`{"default":1e-99999999999999999999}`, "exponent", false},
	{strings.Repeat(`{"not":`, 101) + `{}` + strings.Repeat(`}`, 101), "100 levels", false},
	{`{"type":"string","type":"null"}`, "twice", true},
	{`{"properties":{"a":{"type":"text"}}}`, "#/properties/a", true},
	{`{"properties":{"a":1}}`, "/properties/a", true},
	{`{"anyOf":[{},{},1]}`, "'/anyOf'", true},
	{`{"required":true}`, "required", true},
	{`{"multipleOf":0}`, "multipleOf", true},
	{`{"minimum":1,"exclusiveMinimum":true}`, "exclusiveMinimum", true},
	{`{` + v2020 + `"items":[{}]}`, "items", true},
	{`{"pattern":"(a"}`, "bracket", true},
	{`{"$schema":"urn:own"}`, "name draft 4", true},
	{`{"$ref":"other.json"}`, "not among the references", true},
	{`{"$ref":"#/$defs/gone"}`, "no schema stands there", true},
	{`{"$ref":"#"}`, "circle", true},
	{`{"anyOf":[{"not":{"$ref":"#"}}]}`, "circle", true},
}

func TestValidity(t *testing.T) {
	for _, c := range validity {
		_, err := Parse(schema.Source{Text: c.text})
		if (err == nil) != (c.err == "") || !strings.Contains(fmt.Sprint(err), c.err) {
			t.Errorf("%s: got %v, want %q", c.text, err, c.err)
		}
		if _, err := Parse(schema.Source{Text: c.text, IsLax: true}); (err == nil) != c.isLaxFine {
			t.Errorf("%s, lax: %v", c.text, err)
		}
	}
}

func TestNoFileIsRead(t *testing.T) {
	file := filepath.Join(t.TempDir(), "a.json")
	if err := os.WriteFile(file, []byte(`{}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, keyword := range []string{"$ref", "$schema"} {
		if _, err := Parse(schema.Source{Text: fmt.Sprintf(`{%q:%q}`, keyword, "file://"+file)}); err == nil {
			t.Errorf("%s was followed", keyword)
		}
	}
}

// repeat joins n copies of `text` with commas. In copy i, @ is replaced by i and + by i+1.
func repeat(n int, text string) string {
	all := make([]string, n)
	for i := range all {
		all[i] = strings.ReplaceAll(strings.ReplaceAll(text, "@", strconv.Itoa(i)), "+", strconv.Itoa(i+1))
	}
	return strings.Join(all, ",")
}

// Each large schema is compared with itself, with TYPE replaced by a wider type in the reader than in the writer.
func TestLargeSchemasAreBounded(t *testing.T) {
	sizetest.Slow(t)
	sizetest.SkipSweep(t)
	chain := func(n int, link string) string {
		link = strings.ReplaceAll(link, "NEXT", `{"$ref":"#/$defs/+"}`)
		return fmt.Sprintf(`{"$ref":"#/$defs/0","$defs":{%s,"%d":TYPE}}`, repeat(n, `"@":`+link), n)
	}
	event := `{"type":"object","required":["a","t"],"properties":{"a":TYPE,"t":{"const":@}}}`
	for _, c := range []struct{ name, text, err string }{
		{"properties", `{"properties":{` + repeat(38_000, `"@":TYPE`) + `}}`, ""},
		{"properties of 2020", `{` + v2020 + `"properties":{` + repeat(38_000, `"@":TYPE`) + `}}`, ""},
		{"ids", `{"$defs":{` + repeat(35_000, `"@":{"$id":"@"}`) + `}}`, ""},
		{"enum", `{"items":TYPE,"enum":[` + repeat(100_000, `@`) + `]}`, ""},
		{"events", `{"oneOf":[` + repeat(200, event) + `]}`, ""},
		{"shared", chain(500, `{"properties":{"a":NEXT,"b":NEXT}}`), ""},
		{"many events", `{"oneOf":[` + repeat(5000, event) + `]}`, "too complex"},
		{"doubling", chain(40, `{"anyOf":[NEXT,NEXT]}`), "too complex"},
		{"long chain", chain(20_000, `{"items":NEXT}`), "too complex"},
		{"patterns", `{"properties":{"a":TYPE},"patternProperties":{` + repeat(9000, `"@(abcdefgh){1000}":{}`) + `}}`, "too complex"},
		{"aliases", chain(20_000, `NEXT`), "more than 100 schemas"},
		{"errors", `{"type":[` + repeat(190_000, `""`) + `]}`, "not valid"},
		{"subschemas", `{"allOf":[` + repeat(60_000, `{}`) + `]}`, "50000 subschemas"},
		{"values", `{"enum":[` + repeat(500_000, `1`) + `]}`, "200000 JSON values"},
		{"bytes", strings.Repeat(" ", schema.BytesMax) + `{}`, "bytes"},
	} {
		var err error
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		work := sizetest.CPUTime(t, func() {
			var reader schema.Parsed
			if reader, err = Parse(schema.Source{Text: strings.ReplaceAll(c.text, "TYPE", `{"type":"number"}`)}); err != nil {
				return
			}
			result := compare(reader, mustParse(t, strings.ReplaceAll(c.text, "TYPE", `{"type":"integer"}`)), false)
			if err = result.Err(); len(result.Findings) > 0 {
				err = errors.New(result.Findings[0].Text)
			}
		})
		runtime.ReadMemStats(&after)
		allocated := (after.TotalAlloc - before.TotalAlloc) >> 20
		t.Logf("%s: %v, %d MiB allocated", c.name, work, allocated)
		if (err == nil) != (c.err == "") || !strings.Contains(fmt.Sprint(err), c.err) || work > 20*time.Second || allocated > 1024 {
			t.Errorf("%s: got %v, want %q within the bounds", c.name, err, c.err)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, c := range validity {
		f.Add(c.text, `{"type":"string"}`, true)
	}
	for _, c := range changes {
		f.Add(c.after, c.before, false)
	}
	f.Fuzz(func(t *testing.T, text, other string, isLax bool) {
		source := schema.Source{Text: text, Imports: []schema.Import{{Name: "other.json", Text: other}}, IsLax: isLax}
		p, err := Parse(source)
		if err != nil {
			return
		}
		source.IsLax = true
		for _, source.Text = range []string{p.Text(), string(p.Form())} {
			again, err := Parse(source)
			if err != nil || !bytes.Equal(again.Form(), p.Form()) {
				t.Fatalf("%s has another form: %v", source.Text, err)
			}
			if found := compare(p, again, false).Findings; found != nil {
				t.Fatalf("it does not read itself: %v", found)
			}
		}
		if q, err := Parse(schema.Source{Text: other, IsLax: true}); err == nil {
			compare(p, q, false)
			compare(q, p, true)
		}
	})
}
