package avro_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	library "github.com/twmb/avro"

	"holdfast/internal/ops/decode/avro"
	"holdfast/internal/ops/decode/jsonin"
	"holdfast/internal/ops/decode/jsonout"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/avsc/avsctest"
)

func encode(s *avro.Schema, document string) ([]byte, error) {
	v, err := jsonin.Parse([]byte(document))
	if err != nil {
		return nil, err
	}
	return s.AppendPayload(nil, v)
}

func decodePayload(s *avro.Schema, data []byte) (string, error) {
	w := jsonout.New(clock.Real{}, jsonout.Limits{})
	s.DecodePayload(w, data)
	text, err := w.Finish()
	return string(text), err
}

// roundTrip checks that the JSON of a decoded value is encoded to a payload that has the same JSON.
func roundTrip(t *testing.T, schema, document string) []byte {
	t.Helper()
	s := parse(t, schema)
	data, err := encode(s, document)
	if err != nil {
		t.Fatalf("%s\n%s: %v", schema, document, err)
	}
	if again, err := decodePayload(s, data); err != nil || again != document {
		t.Fatalf("%s\n%s became %s: %v", schema, document, again, err)
	}
	return data
}

func TestEncode_AcceptsWhatIsDecoded(t *testing.T) {
	for _, v := range values {
		roundTrip(t, v.schema, v.want)
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		_, writer := avsctest.Pair(random.IntN)
		judge, err := library.Parse(writer.Text)
		if err != nil {
			t.Fatal(err)
		}
		for _, record := range writer.Records {
			document, err := decode(parse(t, writer.Text), jsonout.Limits{}, string(record))
			if err != nil {
				t.Fatal(err)
			}
			data := roundTrip(t, writer.Text, document)
			if rest, err := judge.Decode(data, new(any)); writer.Text != `"bytes"` && (err != nil || len(rest) > 0) {
				t.Fatalf("%s\nanother library cannot read %s: %v", writer.Text, document, err)
			}
		}
	}
}

func FuzzEncode(f *testing.F) {
	for _, v := range values {
		f.Add(v.schema, v.want)
	}
	f.Fuzz(func(t *testing.T, schema, document string) {
		s, err := avro.Parse(schema)
		if err != nil {
			return
		}
		data, err := encode(s, document)
		if err != nil {
			return
		}
		if _, err := decodePayload(s, data); err != nil && !strings.Contains(err.Error(), jsonout.ErrLimit.Error()) {
			t.Errorf("%x cannot be decoded: %v", data, err)
		}
	})
}

func recordOf(name, fields string) string {
	return `{"type":"record","name":"` + name + `","fields":[` + fields + `]}`
}

const price = `{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}`

func TestEncode_WritesTheseBytes(t *testing.T) {
	const a = `{"name":"a","type":"int"}`
	for _, c := range []struct{ schema, document, want string }{
		{`"bytes"`, `"AP8="`, "\x00\xff"},
		{`"int"`, `1.0e1`, long(10)},
		{`["null",` + price + `]`, `-1.3`, "\x02\x04\xff\x7e"},
		{`{"type":"fixed","name":"F","size":3,"logicalType":"decimal","precision":4}`, `"-1"`, "\xff\xff\xff"},
		{logical("long", "timestamp-millis"), `"1970-01-01T01:00:00.5+01:00"`, long(500)},
		{logical("int", "time-millis"), `"00:00:01"`, long(1000)},
		{`["bytes","string"]`, `"word"`, "\x02\x08word"},
		{`["bytes","string"]`, `{"bytes":"AA=="}`, "\x00\x02\x00"},
		{`["double","long"]`, `1`, "\x02\x02"},
		{`["float","double"]`, `1.0000000000000002`, "\x02\x01\x00\x00\x00\x00\x00\xf0\x3f"},
		{`[` + price + `,"string"]`, `"1.5"`, "\x02\x061.5"},
		{`[` + recordOf("A", a+`,{"name":"b","type":"int","default":2}`) + `,` + recordOf("B", a) + `]`, `{"a":1}`, "\x02\x02"},
		{recordOf("R", `{"name":"b","type":["bytes","string"],"default":"\u00ff"},{"name":"c","type":["int","null"],"default":null},`+
			`{"name":"d","type":`+recordOf("D", a)+`,"default":{"a":3}}`), `{}`, "\x00\x02\xff" + "\x02" + "\x06"},
	} {
		if got, err := encode(parse(t, c.schema), c.document); err != nil || string(got) != c.want {
			t.Errorf("%s as %s: got %q, %v; want %q", c.document, c.schema, got, err, c.want)
		}
	}
}

func TestEncode_RefusesWithTheField(t *testing.T) {
	items := `{"type":"array","items":["null",` + recordOf("Item", `{"name":"n","type":["null","int"]}`) + `]}`
	twins := recordOf("A", `{"name":"x","type":["A",`+recordOf("B", `{"name":"x","type":["A","B"]}`)+`]}`)
	for _, c := range []struct{ fieldType, value, want string }{
		{`"int"`, `2147483648`, "field f: expected an integer from -2147483648 to 2147483647"},
		{`"long"`, `1.5`, "field f: expected an integer, but found 1.5"},
		{`"long"`, `"1e3"`, "field f: expected an integer"},
		{`["int","long"]`, `1`, `field f: it fits several branches of the union (int, long); name one, as in {"int": ...}`},
		{`[` + recordOf("A", "") + `,` + recordOf("B", "") + `]`, `{}`, "several branches of the union (A, B)"},
		{`[` + recordOf("A", `{"name":"n","type":["int","long"]}`) + `,{"type":"map","values":"int"}]`, `{"n":1}`, "several branches"},
		{`[` + recordOf("A", "") + `,` + recordOf("B", "") + `]`, `{"B":{},"n":6}`, `field f.n: it is outside the union's branch "B"`},
		{`"long"`, `1,"g":2`, "field g: the record R has no such field"},
		{`"long"`, `1,"f":2`, "field f: it is given twice"},
		{`"float"`, `1e39`, "too large"},
		{`"string"`, `null`, "field f: expected a string"},
		{items, `[null,{"n":"x"}]`, "field f[1].n: expected an integer"},
		{items, `[{}]`, "field f[0].n: it is missing"},
		{`["int","boolean"]`, `"x"`, "the union [int, boolean]"},
		{price, `"1.234"`, "2 digits before the point and 2 after"},
		{price, `123`, "2 digits before the point"},
		{price, `1e2000000000`, "2 digits before the point"},
		{`{"type":"enum","name":"E","symbols":["A","B"]}`, `"C"`, `one of the symbols "A", "B"`},
		{`{"type":"fixed","name":"F","size":2}`, `"AA=="`, "expected 2 bytes"},
		{logical("long", "timestamp-millis"), `"2024-01-01T00:00:00.0001Z"`, "more precise"},
		{logical("long", "timestamp-nanos"), `"2300-01-01T00:00:00Z"`, "too far"},
		{logical("int", "date"), `"tomorrow"`, `"2024-02-29"`},
		{logical("string", "uuid"), `"x"`, "a UUID"},
		{twins, strings.Repeat(`{"x":`, 60) + `1` + strings.Repeat(`}`, 60), "too many steps"},
	} {
		_, err := encode(parse(t, recordOf("R", `{"name":"f","type":`+c.fieldType+`}`)), `{"f":`+c.value+`}`)
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s as %s: got %v, want %q", c.value, c.fieldType, err, c.want)
		}
	}
}
