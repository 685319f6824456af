package avro_test

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	library "github.com/twmb/avro"

	"holdfast/internal/ops/decode/avro"
	"holdfast/internal/ops/decode/jsonout"
	"holdfast/internal/platform/clock"
)

func long(n int64) string { return string(binary.AppendVarint(nil, n)) }

func logical(base, name string) string {
	return fmt.Sprintf(`{"type":%q,"logicalType":%q}`, base, name)
}

func decode(s *avro.Schema, l jsonout.Limits, data string) (string, error) {
	w := jsonout.New(clock.Real{}, l)
	s.Decode(w, []byte(data))
	text, err := w.Finish()
	return string(text), err
}

func parse(t *testing.T, texts ...string) *avro.Schema {
	t.Helper()
	s, err := avro.Parse(texts...)
	if err != nil {
		t.Fatalf("%s: %v", texts, err)
	}
	return s
}

const (
	list  = `{"type":"record","name":"a.List","fields":[{"name":"next","type":["null","List"]}]}`
	nulls = `{"type":"array","items":"null"}`
)

var values = []struct{ schema, data, want string }{
	{`"null"`, "", `null`},
	{`"boolean"`, "\x01", `true`},
	{`"long"`, long(math.MinInt64), `-9223372036854775808`},
	{`"float"`, "\xcd\xcc\xcc\x3d", `0.1`},
	{`"float"`, "\x00\x00\xc0\x7f", `"NaN"`},
	{`"double"`, "\x00\x00\x00\x00\x00\x00\xf0\xff", `"-Infinity"`},
	{`"double"`, "\x01\x00\x00\x00\x00\x00\x00\x00", `5e-324`},
	{`"bytes"`, "\x04\x00\xff", `"AP8="`},
	{`["null","string","int"]`, "\x04\x0e", `7`},
	{`{"type":"enum","name":"E","symbols":["A","B"]}`, "\x02", `"B"`},
	{`{"type":"array","items":"int"}`, "\x02\x02" + "\x03\x04\x04\x06" + "\x00", `[1,2,3]`},
	{`{"type":"map","values":{"type":"map","values":"int"}}`, "\x04\x02{\x00\x02b\x00\x00", `{"{":{},"b":{}}`},
	{`["long","double"]`, "\x00\x04", `2`},
	{`["long","double"]`, "\x02\x00\x00\x00\x00\x00\x00\x00\x40", `{"double":2}`},
	{`[` + recordOf("a.A", "") + `,` + recordOf("a.B", "") + `]`, "\x02", `{"a.B":{}}`},
	{`[` + recordOf("A", `{"name":"n","type":"string"}`) + `,` + recordOf("B", `{"name":"n","type":"long"}`) + `]`, "\x02\x02", `{"n":1}`},
	{`["int",{"type":"map","values":"int"}]`, "\x02\x02\x06int\x02\x00", `{"map":{"int":1}}`},
	{list, "\x02\x02\x00", `{"next":{"next":{"next":null}}}`},
	{logical("int", "date"), long(-1), `"1969-12-31"`},
	{logical("int", "date"), long(math.MaxInt32), `2147483647`},
	{logical("int", "time-millis"), long(3_723_004), `"01:02:03.004"`},
	{logical("long", "time-micros"), long(-1), `-1`},
	{logical("long", "timestamp-millis"), long(-1), `"1969-12-31T23:59:59.999Z"`},
	{logical("long", "timestamp-millis"), long(math.MaxInt64), `9223372036854775807`},
	{logical("long", "timestamp-nanos"), long(math.MaxInt64), `"2262-04-11T23:47:16.854775807Z"`},
	{logical("long", "local-timestamp-micros"), long(1), `"1970-01-01T00:00:00.000001"`},
	{logical("string", "timestamp-millis"), "\x02x", `"x"`},
	{logical("long", "of-our-own"), "\x02", `1`},
	{logical("bytes", "big-decimal"), "\x08\x04\x04\xce\x04", `"12.30"`},
	{`{"type":"bytes","logicalType":"decimal","precision":4}`, "\x02\xfb", `"-5"`},
	{`{"type":"bytes","logicalType":"decimal","precision":1,"scale":2}`, "\x02\x05", `"BQ=="`},
	{`{"type":"fixed","name":"F","size":1,"logicalType":"decimal","precision":2}`, "\x05", `"5"`},
	{`{"type":"fixed","name":"F","size":1,"logicalType":"decimal","precision":3}`, "\x05", `"BQ=="`},
	{`{"type":"fixed","name":"U","size":16,"logicalType":"uuid"}`, "0123456789abcdef", `"30313233-3435-3637-3839-616263646566"`},
	{`{"type":"fixed","name":"D","size":12,"logicalType":"duration"}`, "\x01\x00\x00\x00\x02\x00\x00\x00\x03\x00\x00\x00",
		`{"months":1,"days":2,"milliseconds":3}`},
	{logical("long", "date"), "\x02", `1`},
	{`{"type":"bytes","logicalType":"decimal","precision":4,"scale":"2"}`, "\x02\x05", `"BQ=="`},
	{`/* used before its definition */ [{"type":"array","items":"E"},{"type":"enum","name":"E","symbols":["A"]}]`,
		"\x00\x02\x00\x00", `["A"]`},
	// Old schema registries accepted dashes in names, and defaults that do not match the field's type.
	{`{"type":"record","name":"my-app.R","fields":[{"name":"a-b","type":"int","default":null}]}`, "\x02", `{"a-b":1}`},
	{`{"type":"record","name":"R","namespace":"x","fields":[{"name":"a","type":{"type":"enum","name":"E","symbols":["X"]}},
		{"name":"b","type":{"type":"record","name":"y.R","fields":[{"name":"c","type":{"type":"enum","name":"E","symbols":["Y"]}},
		{"name":"d","type":"E"},{"name":"e","type":"x.E"}]}},{"name":"f","type":{"type":"E"}}]}`,
		"\x00\x00\x00\x00\x00", `{"a":"X","b":{"c":"Y","d":"Y","e":"X"},"f":"X"}`},
}

func TestDecode_EveryType(t *testing.T) {
	for _, v := range values {
		s := parse(t, v.schema)
		if got, err := decode(s, jsonout.Limits{}, v.data); got != v.want {
			t.Errorf("%s: %s, %v; want %s", v.schema, got, err, v.want)
		}
		if got, err := decode(s, jsonout.Limits{}, v.data+"\x00"); err == nil {
			t.Errorf("%s with one more byte: %s", v.schema, got)
		}
		for n := range len(v.data) {
			if got, err := decode(s, jsonout.Limits{}, v.data[:n]); err == nil {
				t.Errorf("%s, cut to %d bytes: %s", v.schema, n, got)
			}
		}
	}
}

func TestParse_AReferenceMayBeAUnionsBranch(t *testing.T) {
	s := parse(t, list, `{"type":"record","name":"b.Two","fields":[{"name":"l","type":"a.List"}]}`, `["a.List","b.Two"]`)
	if got, err := decode(s, jsonout.Limits{}, "\x02\x00"); got != `{"l":{"next":null}}` {
		t.Errorf("%s, %v", got, err)
	}
}

func TestParse_RefusesWhatIsNoSchema(t *testing.T) {
	longName := `{"type":"fixed","size":1,"name":"F","namespace":"` + strings.Repeat("a", 600) + `"}`
	for _, text := range []string{``, `{`, `1`, `null`, `"Missing"`, `[["int"]]`, `[` + longName + `]`, strings.Repeat("[", 1<<20)} {
		if _, err := avro.Parse(text); err == nil {
			t.Errorf("%.40s is taken", text)
		}
	}
}

// doubling returns the schema of a record that contains 2^levels nulls and is encoded in zero bytes.
func doubling(levels int) string {
	schema := `{"type":"record","name":"R0","fields":[{"name":"a","type":"null"}]}`
	for i := 1; i <= levels; i++ {
		schema = fmt.Sprintf(`{"type":"record","name":"R%d","fields":[{"name":"a","type":%s},{"name":"b","type":"R%d"}]}`, i, schema, i-1)
	}
	return schema
}

func TestDecode_HostileBytesEndAtALimit(t *testing.T) {
	symbol := `{"type":"array","items":{"type":"enum","name":"E","symbols":["` + strings.Repeat("A", 100_000) + `"]}}`
	for _, c := range []struct{ schema, data, want string }{
		{nulls, long(1e9) + "\x00", "1000000 items"},
		{nulls, long(math.MinInt64) + "\x00\x00", "1000000 items"},
		{list, strings.Repeat("\x02", 1<<20), "200 levels"},
		{`{"type":"record","name":"R","fields":[{"name":"r","type":"R"}]}`, "", "200 levels"},
		{doubling(60), "", "1000000 items"},
		{symbol, long(1000) + strings.Repeat("\x00", 1001), "bytes of JSON"},
	} {
		_, err := decode(parse(t, c.schema), jsonout.Limits{Bytes: 16 << 20, Items: math.MaxInt}, c.data)
		if !errors.Is(err, jsonout.ErrLimit) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.80s: %v, want %s", c.schema, err, c.want)
		}
	}
}

func TestDecode_MalformedBytesAreNamed(t *testing.T) {
	for _, c := range []struct{ schema, data, want string }{
		{`"string"`, long(math.MaxInt64), "claims 9223372036854775807 bytes"},
		{`"bytes"`, long(-1), "claims -1 bytes"},
		{`"string"`, "\x02\xff", "not UTF-8"},
		{`"int"`, long(1 << 31), "too large for an int"},
		{`"long"`, strings.Repeat("\xff", 11), "more than 64 bits"},
		{`"boolean"`, "\x02", "a boolean is 2"},
		{`["null"]`, "\x01", "no branch -1"},
		{`{"type":"enum","name":"E","symbols":["A"]}`, "\x02", "no symbol 1"},
	} {
		if _, err := decode(parse(t, c.schema), jsonout.Limits{}, c.data); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %s", c.schema, err, c.want)
		}
	}
}

// The decoder must produce valid JSON within the limits, and must not accept input of which the reference library
// leaves bytes unread.
func FuzzDecode(f *testing.F) {
	for _, v := range values {
		f.Add(v.schema, v.data)
	}
	f.Add(nulls, long(1e9))
	f.Fuzz(func(t *testing.T, schema, data string) {
		s, err := avro.Parse(schema)
		if err != nil {
			return
		}
		got, err := decode(s, jsonout.Limits{Depth: 20, Items: 1000, Bytes: 4096}, data)
		if err != nil {
			return
		}
		if !json.Valid([]byte(got)) || len(got) > 4096 {
			t.Fatalf("%s", got)
		}
		if judge, err := library.Parse(schema); err == nil {
			var v any
			if rest, err := judge.Decode([]byte(data), &v); err == nil && len(rest) > 0 {
				t.Errorf("%s, though the library leaves %d bytes", got, len(rest))
			}
		}
	})
}
