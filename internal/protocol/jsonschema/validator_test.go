package jsonschema

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/internal/protocol/schema"
)

func TestValidator_NamesTheInvalidValue(t *testing.T) {
	imports := []schema.Import{{Name: "x/a b.json", Text: `{"$id":"urn:other","$defs":{"a/%":{"type":"integer","maximum":1e2}}}`}}
	for _, c := range []struct{ text, document, want string }{
		{pydantic, `{"name":"a","pet":{"kind":"cat","lives":9},"born":"formats are not checked"}`, ""},
		{pydantic, `{"name":"a"}`, "[] missing property 'pet'"},
		{pydantic, `{"name":"a","pet":{"kind":"cat"},"color":"green"}`, "[color] value must be one of"},
		{jackson, `{"age":1,"home":{"next":{"zip":1}}}`, "[home next] additional properties 'zip' not allowed"},
		{invopop, `{"id":1,"friends":[{"id":"2"}]}`, "[friends 0 id] got string, want integer"},
		{snowplow, `{"n":1}`, ""},
		{snowplow, `{"n":0}`, "[n] exclusiveMinimum"},
		{`{"$id":"https://example.com/y/top","items":{"$ref":"x/a b.json#/$defs/a~1%25"}}`, `[100,101]`, "[1] maximum"},
		{`{"$schema":"urn:own","pattern":"^(?!a)","maxLength":1}`, `"a"`, ""},
		{`{"pattern":"^b"}`, `"a"`, "does not match"},
	} {
		v, err := NewValidator(schema.Source{Text: c.text, Imports: imports})
		if err != nil {
			t.Fatalf("%s: %v", c.text, err)
		}
		got := ""
		if violation, ok := errors.AsType[*Violation](v.Validate([]byte(c.document))); ok {
			got = fmt.Sprint(violation.Path, " ", violation.Text)
		}
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.document, got, c.want)
		}
	}
}

func TestValidator_IsBoundedAndReadsNoFile(t *testing.T) {
	doubling := repeat(60, `"d@":{"anyOf":[{"$ref":"#/$defs/d+"},{"$ref":"#/$defs/d+"}]}`)
	v, err := NewValidator(schema.Source{Text: `{"$ref":"#/$defs/d0","$defs":{` + doubling + `,"d60":{"type":"null"}}}`})
	if err != nil {
		t.Fatal(err)
	}
	if err := v.Validate([]byte("1")); fmt.Sprint(err) != errManySteps.Error() {
		t.Errorf("a schema with 2^60 paths: %.200v", err)
	}
	if err := v.Validate([]byte("null")); err != nil {
		t.Errorf("the next document: %v", err)
	}
	file := filepath.Join(t.TempDir(), "a.json")
	if err := os.WriteFile(file, []byte(`{}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := NewValidator(schema.Source{Text: fmt.Sprintf(`{"$ref":%q}`, "file://"+file)}); err == nil {
		t.Error("a $ref to a file was followed")
	}
}
