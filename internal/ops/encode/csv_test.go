package encode_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"holdfast/internal/ops/decode/jsonin"
	"holdfast/internal/ops/decode/jsonout"
	"holdfast/internal/ops/encode"
)

var cells = []struct{ column, cell, want string }{
	{"n", " +007 ", `{"n":7}`}, {"n", "-7.0", `{"n":-7}`}, {"n", "1541815603606036481", `{"n":1541815603606036481}`}, {"n", "", `{}`},
	{"n", "1.54182E+18", "all its digits"}, {"n", "1.000", "without separators"},
	{"x", "-.5", `{"x":-0.5}`}, {"x", "12,50", `{"x":12.50}`}, {"x", "1E-3", `{"x":1E-3}`}, {"x", "0", `{"x":0}`},
	{"x", "1,234", "write 1234 or 1.234"}, {"x", "1.234", "decimal point"}, {"x", "$5", "field x: expected a number"},
	{"b", "TRUE", `{"b":true}`}, {"b", "0", `{"b":false}`},
	{"s", " 007", `{"s":" 007"}`}, {"s", "", `{"s":""}`}, {"list", "[1]", `{"list":[1]}`},
}

func TestRow_CellsGetTheSchemasTypes(t *testing.T) {
	for format, text := range map[sr.SchemaType]string{
		sr.TypeAvro: `{"type":"record","name":"R","fields":[{"name":"n","type":"long"},{"name":"x","type":["null","double"]},
			{"name":"b","type":"boolean"},{"name":"s","type":"string"},{"name":"list","type":{"type":"array","items":"int"}}]}`,
		sr.TypeProtobuf: `syntax = "proto3"; import "google/protobuf/wrappers.proto";
			message R { int64 n = 1; double x = 2; google.protobuf.BoolValue b = 3; string s = 4; repeated int32 list = 5; }`,
		sr.TypeJSON: `{"definitions":{"n":{"type":"integer"}},"properties":{"n":{"$ref":"#/definitions/n"},
			"x":{"oneOf":[{"type":"null"},{"type":"number"}]},"b":{"enum":[true,false]},"list":{"type":"array"}}}`,
	} {
		p := newPipe(t, registryOf(format, text), "t", 0)
		for _, c := range cells {
			row, err := p.Row(fmt.Appendf(nil, "{%q:%q}", c.column, c.cell), ';')
			if got := fmt.Sprint(string(row), err, p.notes); !strings.Contains(got, c.want) {
				t.Errorf("%s, %q: got %s, want %s", format, c.cell, got, c.want)
			}
		}
		row, _ := p.Row([]byte(`{"n":"1","x":"","b":"no","s":"","list":"[]"}`), ',')
		if got, err := p.Encode(t.Context(), encode.Input{Stored: encode.Stored{Data: row}}); err != nil || got.Data == nil {
			t.Errorf("%s, %s: %v", format, row, err)
		}
	}
}

func TestKeyCell_GetsTheSchemasType(t *testing.T) {
	for text, want := range map[string]string{`"string"`: `"07"`, `"int"`: `7`,
		`{"type":"record","name":"K","fields":[{"name":"id","type":"int"}]}`: `{"id":7}`} {
		if got, err := newPipe(t, registryOf(sr.TypeAvro, text), "t", 0).KeyCell("id", []byte("07")); string(got) != want {
			t.Errorf("%s: got %s, %v", text, got, err)
		}
	}
}

func TestKeyCell_MayBeJSON(t *testing.T) {
	for _, c := range []struct {
		format             sr.SchemaType
		schema, cell, want string
	}{
		{sr.TypeAvro, `"string"`, `"x"`, `"x"`},
		{sr.TypeAvro, `"string"`, `7`, `"7"`},
		{sr.TypeAvro, `["null","string"]`, `{"string":"x"}`, `{"string":"x"}`},
		{sr.TypeAvro, `{"type":"enum","name":"E","symbols":["A"]}`, `"A"`, `"A"`},
		{sr.TypeAvro, `"long"`, `1.54182E+18`, ``},
		{sr.TypeJSON, `{}`, `7`, `7`},
	} {
		if got, err := newPipe(t, registryOf(c.format, c.schema), "t", 0).KeyCell("id", []byte(c.cell)); string(got) != c.want {
			t.Errorf("%s as %s: got %s, %v", c.cell, c.schema, got, err)
		}
	}
}

func FuzzCell(f *testing.F) {
	for _, c := range cells {
		f.Add(c.cell)
	}
	f.Fuzz(func(t *testing.T, cell string) {
		v := jsonin.Value{Kind: jsonin.String, Text: cell, JSON: []byte(jsonout.Quote(cell))}
		for c := range 2 * jsonin.TakesJSON {
			if text, _ := v.Cell(c); text != "" && !json.Valid([]byte(text)) {
				t.Fatalf("%q became %s", cell, text)
			}
		}
	})
}
