package protobuf

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"holdfast/internal/ops/decode/jsonin"
	"holdfast/internal/ops/decode/jsonout"
	"holdfast/internal/platform/clock"
)

func (f *File) encode(name, document string) ([]byte, error) {
	v, err := jsonin.Parse([]byte(document))
	if err != nil {
		return nil, err
	}
	return f.AppendPayload(nil, name, v)
}

// roundTrip checks that the JSON of a message is encoded to a message that has the same JSON. It returns false if
// the data is not a message.
func roundTrip(t *testing.T, m Message, data []byte) bool {
	t.Helper()
	decode := func(data []byte) (string, error) {
		w := jsonout.New(clock.Real{}, jsonout.Limits{})
		m.Decode(w, data)
		text, err := w.Finish()
		return string(text), err
	}
	document, err := decode(data)
	if err != nil {
		return false
	}
	payload, err := m.file.encode("", document)
	if err != nil {
		t.Fatalf("%s: %v", document, err)
	}
	if again, err := decode(payload[1:]); err != nil || again != document {
		t.Fatalf("%s became\n%s: %v", document, again, err)
	}
	return true
}

func samples(t testing.TB, m Message) []string {
	all := []string{
		"\xf8\x01\x01\xfb\x01\x08\x01\xfc\x01\xf9\x0112345678" + nested(40, "text") + "\xcd\x021234", // unknown fields
		nested(3, nested(1, "x/not.Imported")+nested(2, "\xff")),
		nested(18, "\x08\xff\xff\xff\xff\xff\xff\x01"), // a timestamp after the year 9999
	}
	for _, document := range documents {
		all = append(all, encoded(t, m, document))
	}
	return all
}

func FuzzEncode(f *testing.F) {
	m := first(f, everything)
	for _, data := range samples(f, m) {
		f.Add([]byte(data))
	}
	f.Fuzz(func(t *testing.T, data []byte) { roundTrip(t, m, data) })
}

func TestEncode_AcceptsWhatIsDecoded(t *testing.T) {
	m, random, messages := first(t, everything), rand.New(rand.NewPCG(1, 2)), 0
	all := samples(t, m)
	for _, data := range all {
		if !roundTrip(t, m, []byte(data)) {
			t.Errorf("%q is not a message", data)
		}
	}
	for range 3000 { // Concatenated messages are a message, and remain one after many changes of a byte.
		data := []byte(all[random.IntN(len(all))] + all[random.IntN(3)])
		data[random.IntN(len(data))] = byte(random.IntN(256))
		if roundTrip(t, m, data) {
			messages++
		}
	}
	if messages < 300 {
		t.Errorf("only %d inputs were messages", messages)
	}
}

const legacy = `syntax = "proto2"; package db-1.t; import "confluent/type/decimal.proto";
	message First { required int32 id = 1; optional group Part = 2 { optional int32 a_b = 1; } extensions 100; }
	message Second { map<bool, int32> m = 1; message Inner { optional confluent.type.Decimal d = 1; } }
	extend First { optional string note = 100; }`

func TestEncode_WritesTheseBytes(t *testing.T) {
	file := first(t, legacy).file
	for _, c := range []struct{ message, document, want string }{
		{"", `{"id":"1","part":{"aB":2}}`, "\x00" + "\x08\x01" + "\x13\x08\x02\x14"},
		{"First", `{"id":1,"part":null,"[db_1.t.note]":"x"}`, "\x00" + "\xa2\x06\x01x" + "\x08\x01"},
		{"db-1.t.Second", `{"m":{"true":1}}`, "\x02\x02" + nested(1, "\x08\x01\x10\x01")},
		{"Second.Inner", `{"d":"-1.30"}`, "\x04\x02\x02" + nested(1, nested(1, "\xff\x7e")+"\x10\x03\x18\x02")},
	} {
		if got, err := file.encode(c.message, c.document); err != nil || string(got) != c.want {
			t.Errorf("%s: got %q, %v; want %q", c.document, got, err, c.want)
		}
	}
}

func TestEncode_RefusesWithTheField(t *testing.T) {
	all, old := first(t, everything).file, first(t, legacy).file
	for _, c := range []struct {
		file                    *File
		message, document, want string
	}{
		{all, "", `{"many":[{},{"txet":"a"}]}`, "field many[1].txet: the message t.All has no such field"},
		{all, "", `{"small":-1}`, "field small: expected an integer from 0 to 4294967295"},
		{all, "", `{"kind":"MANY"}`, "field kind: expected a symbol of the enum t.All.Kind"},
		{all, "", `{"left":"a","right":1}`, "field right: the field left of the same oneof"},
		{all, "", `{"by_name":{},"byName":{}}`, "field byName: it is given twice"},
		{all, "", `{"by_number":{"x":""}}`, "field by_number.x: expected an integer"},
		{all, "", `{"at":"today"}`, "field at: expected a date and time with its zone"},
		{all, "", `{"5":"a"}`, "use its name, text"},
		{all, "", `{"any":{"@type":"x/Other","a":1}}`, "field any.@type: the schema has no such type"},
		{all, "", `[]`, "expected an object"},
		{all, "google.type.Date", `{}`, "imported"},
		{old, "", `{}`, "field id: it is missing"},
		{old, "Third", `{}`, "has no message Third; it has [db_1.t.First db_1.t.Second]. Name a nested message as Outer.Inner"},
	} {
		if _, err := c.file.encode(c.message, c.document); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", c.document, err, c.want)
		}
	}
}
