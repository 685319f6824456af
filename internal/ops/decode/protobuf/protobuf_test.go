package protobuf

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"io/fs"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/dynamicpb"

	"holdfast/internal/ops/decode/jsonout"
	"holdfast/internal/platform/clock"
)

func among(files map[string]string) Source {
	return func(name string) (string, error) {
		if text, ok := files[name]; ok {
			return text, nil
		}
		return "", fs.ErrNotExist
	}
}

func first(t testing.TB, text string) Message {
	t.Helper()
	file, err := Compile("test.proto", text, among(nil))
	if err != nil {
		t.Fatal(err)
	}
	m, err := file.At(Indexes{0})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func (m Message) text(l jsonout.Limits, data string) (string, error) {
	w := jsonout.New(clock.Real{}, l)
	m.DecodeExactly(w, []byte(data))
	text, err := w.Finish()
	return string(text), err
}

func nested(number protowire.Number, inner string) string {
	return string(protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), inner))
}

const everything = `syntax = "proto3"; package t;
	import "google/protobuf/any.proto"; import "google/protobuf/duration.proto"; import "google/protobuf/struct.proto";
	import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto"; import "google/type/date.proto";
	message All {
		enum Kind { NONE = 0; SOME = 1; }
		All self = 1; repeated All many = 2; google.protobuf.Any any = 3; repeated sint32 packed = 4; string text = 5;
		int64 long = 6; fixed64 unsigned = 7; uint32 small = 8; float single = 9; repeated double doubles = 10; bytes raw = 11;
		Kind kind = 12; optional bool maybe = 13; map<int64, string> by_number = 14; map<string, All> by_name = 15;
		oneof choice { string left = 16; int32 right = 17; }
		google.protobuf.Timestamp at = 18; google.protobuf.Duration took = 19; google.protobuf.Struct loose = 20;
		google.protobuf.Int64Value boxed = 21; google.type.Date day = 22;
	}`

var documents = []string{
	`{}`,
	`{"long":"-9223372036854775808","unsigned":"18446744073709551615","small":4294967295,"single":0.1,"raw":"AP8=","text":"é\n"}`,
	`{"doubles":["NaN","Infinity",1e300,-0.5],"packed":[-1,0,1],"kind":"SOME","maybe":false,"right":0}`,
	`{"kind":7,"by_number":{"10":"a","9":"b","-1":""},"by_name":{"x":{"left":""}},"self":{"many":[{},{"self":{}}]}}`,
	`{"at":"2024-02-29T23:59:58.123456789Z","took":"-1.500s","loose":{"a":[1,null,{"b":true}]},"boxed":"9007199254740993","day":{"day":1}}`,
	`{"any":{"@type":"type.googleapis.com/t.All","long":"1","any":{"@type":"x/google.protobuf.Duration","value":"3s"}}}`,
}

func encoded(t testing.TB, m Message, document string) string {
	t.Helper()
	message := dynamicpb.NewMessage(m.descriptor)
	if err := (protojson.UnmarshalOptions{Resolver: m.file.types}).Unmarshal([]byte(document), message); err != nil {
		t.Fatal(err)
	}
	data, err := proto.Marshal(message)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// For any input that both can decode, the decoder's JSON must equal that of the protobuf library.
func FuzzDecode(f *testing.F) {
	m := first(f, everything)
	for _, document := range documents {
		data := encoded(f, m, document)
		if _, err := m.text(jsonout.Limits{}, data); err != nil {
			f.Errorf("%s: %v", document, err)
		}
		f.Add(data)
	}
	f.Add("\xf8\x01\x01\xfb\x01\x08\x01\xfc\x01\xf9\x0112345678") // unknown fields
	f.Fuzz(func(t *testing.T, data string) {
		w := jsonout.New(clock.Real{}, jsonout.Limits{})
		m.Decode(w, []byte(data))
		if text, err := w.Finish(); err == nil && !json.Valid(text) {
			t.Fatalf("not JSON: %s", text)
		}
		text, err := m.text(jsonout.Limits{Depth: 20, Items: 1000, Bytes: 1 << 14}, data)
		if err != nil {
			return
		}
		var got, want any
		if err := json.Unmarshal([]byte(text), &got); err != nil || len(text) > 1<<14 {
			t.Fatalf("%v: %s", err, text)
		}
		message := dynamicpb.NewMessage(m.descriptor)
		if err := proto.Unmarshal([]byte(data), message); err != nil {
			t.Fatalf("%v: %s", err, text)
		}
		judged, err := protojson.MarshalOptions{UseProtoNames: true, EmitDefaultValues: true, Resolver: m.file.types}.Marshal(message)
		if err != nil {
			return // for example, an Any of an unknown type
		}
		if err := json.Unmarshal(judged, &want); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Error(diff)
		}
	})
}

var dialects = []struct{ schema, data, want string }{
	{`syntax = "proto3"; message M { Kind Kind = 1; } enum Kind { A = 0; }`, "", `{"Kind":"A"}`},
	{`syntax = "proto3"; message M { int32 a = 1 [default = 1, (lost) = 2]; } service S { rpc R(Lost) returns (M); }`, "", `{"a":0}`},
	{`syntax = "proto2"; message M { required int32 a = 1; optional E e = 2 [default = B]; optional group G = 3 { optional int32 b = 1; }
		extensions 10 to 20; enum E { A = 1; B = 2; } } extend M { optional string more = 10; }`,
		"\x1b\x08\x01\x1c\x52\x01x", `{"g":{"b":1},"[more]":"x"}`},
	{`edition = "2023"; message M { int32 a = 1; int32 b = 2 [features.field_presence = IMPLICIT];
		M c = 3 [features.message_encoding = DELIMITED]; }`, "\x1b\x1c", `{"b":0,"c":{"b":0}}`},
	{`syntax = "proto3"; message M { repeated TagsEntry tags = 1;
		message TagsEntry { option map_entry = true; string key = 1; int32 value = 2; } }`,
		nested(1, "\x0a\x01a\x10\x01"), `{"tags":{"a":1}}`},
	{`syntax = "proto3"; import "confluent/meta.proto"; import "confluent/types/decimal.proto"; import "confluent/type/decimal.proto";
		message M { confluent.type.Decimal d = 1 [(confluent.field_meta) = { params: [{ key: "scale", value: "2" }] }]; }`,
		nested(1, "\x0a\x02\xfb\x32\x10\x04\x18\x02"), `{"d":"-12.30"}`},
	{`syntax = "proto3"; package confluent.type; message Decimal { string value = 1; }`, "\x0a\x011", `{"value":"1"}`},
	{`syntax = "proto3"; package google.protobuf; message Timestamp { string seconds = 1; }`, "\x0a\x011", `{"seconds":"1"}`},
	{`syntax = "proto3"; import "google/protobuf/timestamp.proto"; message M { google.protobuf.Timestamp t = 1; }`,
		nested(1, "\x08\xff\xff\xff\xff\xff\xff\xff\xff\x7f"), `{"t":{"seconds":"9223372036854775807","nanos":0}}`},
	{`syntax = "proto3"; import "google/protobuf/any.proto"; message M { google.protobuf.Any a = 1; }`,
		nested(1, nested(1, "file:///x/Other")+nested(2, "\x00")), `{"a":{"@type":"file:///x/Other","value":"AA=="}}`},
}

func TestDecode_DialectsAsTextAndAsDescriptors(t *testing.T) {
	for _, d := range dialects {
		m := first(t, d.schema)
		descriptor, err := proto.Marshal(protodesc.ToFileDescriptorProto(m.file.root))
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range []Message{m, first(t, base64.StdEncoding.EncodeToString(descriptor))} {
			if got, err := m.text(jsonout.Limits{}, d.data); got != d.want {
				t.Errorf("%s:\n%s, %v; want %s", d.schema, got, err, d.want)
			}
		}
	}
}

func TestDecode_HostileAndMalformedBytes(t *testing.T) {
	m, deep, deepAny := first(t, everything), "", ""
	for range 300 {
		deep = nested(1, deep)
		deepAny = nested(3, nested(1, "x/t.All")+nested(2, deepAny))
	}
	for _, c := range []struct {
		data, want string
		over       bool
	}{
		{deep, "200 levels", true}, {deepAny, "8 levels of Any", true},
		{strings.Repeat("\x12\x00", 1<<20), "10000 items", true}, {nested(4, strings.Repeat("\x00", 1<<20)), "10000 items", true},
		// The input has few items, but the output has many once default values are filled in.
		{strings.Repeat("\x12\x00", 1000), "10000 items", true},
		{"\x2a\xff\xff\xff\xff\xff\xff\xff\xff\x7f", "unexpected EOF", false}, {strings.Repeat("\x0b", 1<<20), "in t.All", false},
		{"\xf8\x01\x01", "t.All has no field 31", false}, {"\x28\x01", "t.All.text is not written as a string", false},
		{nested(5, "\xff"), "UTF-8", false}, {"\x00\x00", "invalid field number", false},
	} {
		_, err := m.text(jsonout.Limits{Items: 10_000}, c.data)
		if err == nil || !strings.Contains(err.Error(), c.want) || errors.Is(err, jsonout.ErrLimit) != c.over {
			t.Errorf("%.20q: %v, want %s", c.data, err, c.want)
		}
	}
}

func TestCompile_OnlyImportsThatAreGiven(t *testing.T) {
	files := among(map[string]string{"a.proto": `import "b.proto";`, "b.proto": `import "a.proto";`})
	for text, want := range map[string]string{
		`import "a.proto";`:                          "a.proto imports itself",
		`import "protobuf_test.go";`:                 "does not exist",
		`import "file:///protobuf_test.go";`:         "does not exist",
		`message M { optional Missing m = 1; }`:      "Missing",
		`message M {`:                                "syntax error",
		"message " + strings.Repeat("a", 600) + "{}": "more than 512 bytes",
		`abcd`:                                   "nor a descriptor",
		strings.Repeat("message M { /*}*/", 200): "levels of nesting",
		"option (a) = " + strings.Repeat(`{a:"}" b:`, 100_000): "levels of nesting",
	} {
		if _, err := Compile("test.proto", text, files); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: %v, want %s", text, err, want)
		}
	}
}

func TestAt_FindsMessagesByPosition(t *testing.T) {
	file := first(t, `syntax = "proto3"; message A {} message B { map<string, string> m = 1; message C { message D {} } }`).file
	for data, want := range map[string]string{
		"\x00": "A", "\x02\x02": "B", "\x06\x02\x02\x00": "B.C.D",
		"\x04\x02\x00": "B.C", // Indexes count only messages declared in the text, not map entries.
		"\x02\x04":     "", "\x04\x00\x00": "", "": "", "\x01": "", "\x02\x01": "", "\x04\x02": "", "\xfe\xff\xff\xff\x0f": "",
	} {
		got := ""
		if indexes, _, err := CutIndexes([]byte(data)); err == nil {
			if m, err := file.At(indexes); err == nil {
				got = m.Name()
			}
		}
		if got != want {
			t.Errorf("%x: %q, want %q", data, got, want)
		}
	}
}

func FuzzCompile(f *testing.F) {
	for _, d := range dialects {
		f.Add(d.schema, "\x00"+d.data)
	}
	f.Add("CgF4IgMKAU0=", "\x02\x00")
	f.Fuzz(func(t *testing.T, schema, data string) {
		file, err := Compile("test.proto", schema, among(map[string]string{"self.proto": schema}))
		if err != nil {
			return
		}
		indexes, rest, err := CutIndexes([]byte(data))
		if err != nil {
			return
		}
		if m, err := file.At(indexes); err == nil {
			if text, err := m.text(jsonout.Limits{Items: 1000}, string(rest)); err == nil && !json.Valid([]byte(text)) {
				t.Error(text)
			}
		}
	})
}
