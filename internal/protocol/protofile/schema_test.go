package protofile

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"os"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
	"github.com/jhump/protoreflect/v2/protoprint"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"holdfast/internal/protocol/schema"
)

const proto2, proto3 = `syntax = "proto2"; `, `syntax = "proto3"; `

// Each sample has three files in testdata: the text, the descriptor from protoc's Python output, and the canonical
// form. Forms are never regenerated, because schema ids are derived from them.
var samples = []string{"order", "legacy", "edition"}

type failer interface {
	Helper()
	Fatalf(format string, args ...any)
}

func check(t failer, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%v", err)
	}
}

func mustParse(t failer, text string, imports ...schema.Import) *parsed {
	t.Helper()
	p, err := parseSource(schema.Source{Text: text, Imports: imports})
	if err != nil {
		t.Fatalf("%v\n%.2000s", err, text)
	}
	return p
}

func testdata(t failer, name string) string {
	t.Helper()
	data, err := os.ReadFile("testdata/" + name)
	check(t, err)
	return string(data)
}

func inBase64(t failer, file *descriptorpb.FileDescriptorProto) string {
	t.Helper()
	raw, err := proto.Marshal(file)
	check(t, err)
	return base64.StdEncoding.EncodeToString(raw)
}

func TestForm_IsFrozenAndTheSameFromEveryClient(t *testing.T) {
	for _, name := range samples {
		text, python := testdata(t, name+".proto"), testdata(t, name+".base64")
		if mustParse(t, text).Text() != text {
			t.Errorf("%s: the text was not kept", name)
		}
		serialized, err := Serialize(schema.Source{Text: text})
		check(t, err)
		full, err := printText(mustParse(t, text).Linked, fullNames, schema.BytesMax)
		check(t, err)
		hasHiddenName := name == "legacy"
		golang, err := (&protoprint.Printer{ForceFullyQualifiedNames: hasHiddenName}).PrintProtoToString(mustParse(t, text).Root)
		check(t, err)
		reprint, err := ReprintForm(schema.Source{Text: text})
		check(t, err)
		fromGo := mustParse(t, golang)
		if diff := cmp.Diff(string(reprint), string(fromGo.Form())+string(GroupIndexes(fromGo))); diff != "" {
			t.Errorf("%s from Go: %s", name, diff)
		}
		for from, text := range map[string]string{
			"text": text, "Python": python, "print": mustParse(t, python).Text(), "serialized": serialized,
			"full names": full,
		} {
			if diff := cmp.Diff(testdata(t, name+".form"), string(mustParse(t, text).Form())); diff != "" {
				t.Errorf("%s from %s: %s", name, from, diff)
			}
		}
	}
}

func TestGroupIndexes_AreFrozen(t *testing.T) {
	const legacy = "group Legacy.Part index=1\ngroup Extra index=1\n"
	for text, want := range map[string]string{
		testdata(t, "legacy.proto"): legacy, testdata(t, "legacy.base64"): legacy,
		testdata(t, "order.proto"): "", testdata(t, "edition.proto"): "", "message M { optional group G = 1 {} }": "",
	} {
		if got := string(GroupIndexes(mustParse(t, text))); got != want {
			t.Errorf("%q, want %q for\n%s", got, want, text)
		}
	}
}

func TestText_OfADescriptorKeepsTheIndexesOfMessages(t *testing.T) {
	text := mustParse(t, testdata(t, "order.base64")).Text()
	var got []protoreflect.Name
	for m := range all(mustParse(t, text).Root.Messages().Get(0).Messages()) {
		got = append(got, m.Name())
	}
	if fmt.Sprint(got) != "[Line LinesEntry Note]" || !strings.Contains(text, "map<string, Line> lines = 2;") {
		t.Errorf("%v in\n%s", got, text)
	}
}

func TestParse_TextInTheStyleOfJava(t *testing.T) {
	want := mustParse(t, proto3+`package p; import "confluent/meta.proto";
		message M { oneof o { M a = 1; } map<string, int32> by_name = 2 [(confluent.field_meta).doc = "d"]; }`)
	got := mustParse(t, proto3+`package p; message M { repeated .p.M.ByNameEntry by_name = 2 [(confluent.field_meta) = { doc: "d" }];
		oneof o { .p.M a = 1 [json_name = "a"]; } message ByNameEntry { option map_entry = true; string key = 1; int32 value = 2; } }`)
	if !bytes.Equal(got.Form(), want.Form()) || !strings.Contains(got.Text(), "map<") || !strings.Contains(got.Text(), metaFile) {
		t.Errorf("%s\n%s\nwant %s", got.Text(), got.Form(), want.Form())
	}
}

func TestForm_WhatCounts(t *testing.T) {
	for name, changes := range map[string][][2]string{
		"order": {
			{"PII", "pii"}, {"0.1", "0.2"}, {"limits: 3", "limits: 4"}, {"stream ", ""}, {"optional State", "State"}, {"STATE", "S"},
			{"com.shop", "org.shop"}, {"10, 9", "10"}, {"payment", "paid"}, {"PAID = 2; DONE", "DONE = 2; PAID"}, {"<string", "<int32"},
			{`import "google/type`, `import public "google/type`},
		},
		"legacy":  {{"-0x10", "16"}, {"required", "optional"}, {"LARGE = 2; SMALL = 1", "SMALL = 1; LARGE = 2"}, {".Size", "Size"}},
		"edition": {{"NONE", "VERIFY"}, {"VIEW", "STRING"}},
	} {
		for _, c := range changes {
			if string(mustParse(t, strings.Replace(testdata(t, name+".proto"), c[0], c[1], 1)).Form()) == testdata(t, name+".form") {
				t.Errorf("%s: %q does not count", name, c)
			}
		}
	}
	if bytes.Equal(mustParse(t, "message A {} message B {}").Form(), mustParse(t, "message B {} message A {}").Form()) {
		t.Error("the order of messages does not count")
	}
}

func TestParse_BuiltInFilesAsImportsAndAsSchemas(t *testing.T) {
	names := []string{metaFile, "confluent/type/variant.proto", "confluent/type/decimal.proto", "confluent/types/decimal.proto"}
	for name := range googleTypes {
		names = append(names, "google/type/"+name)
	}
	for _, f := range StandardFiles() {
		names = append(names, f.Path())
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			text := fmt.Sprintf("import %q;", name)
			p := mustParse(t, text, schema.Import{Name: name, Text: "not used"})
			mustParse(t, inBase64(t, protodesc.ToFileDescriptorProto(p.Root.Imports().Get(0).FileDescriptor)))
			_, err := Link("a", text, func(string) (string, error) { return "not valid", nil })
			check(t, err)
		})
	}
	mustParse(t, `import "google/type/new.proto"; message M { optional N n = 1; }`,
		schema.Import{Name: "google/type/new.proto", Text: "message N {}"})
}

func TestParse_LaxTakesWhatDoesNotHinderReading(t *testing.T) {
	unknownOption := &descriptorpb.FileOptions{}
	unknownOption.ProtoReflect().SetUnknown([]byte("\x80\xb5\x18\x01"))
	for _, text := range []string{
		`message M { int32 a = 1; }`, `message M { optional int32 a = 1 [default = "x"]; }`, `option (lost) = { a: 1 };`,
		proto3 + `message M { int32 a = 1 [default = 1]; }`, proto3 + `message M { int32 a_b = 1; int32 aB = 2; }`,
		numbered("option (lost%d) = 1;", 2*linkErrorsMax),
		`service S { rpc R(Lost) returns (Lost); }`, inBase64(t, &descriptorpb.FileDescriptorProto{Options: unknownOption}),
	} {
		if _, err := Parse(schema.Source{Text: text}); err == nil {
			t.Errorf("taken: %s", text)
		}
		p, err := Parse(schema.Source{Text: text, IsLax: true})
		if err != nil || p.Text() != text || string(p.Form()) != "verbatim\n"+text {
			t.Errorf("%s: %v", text, err)
		}
		mustParse(t, `import "a";`, schema.Import{Name: "a", Text: text})
	}
}

func numbered(format string, count int) string {
	var b strings.Builder
	for i := range count {
		fmt.Fprintf(&b, format, i+1)
	}
	return b.String()
}

func TestParse_BadInput(t *testing.T) {
	var tangle []schema.Import
	for i := range 60 {
		tangle = append(tangle, schema.Import{Name: fmt.Sprint(i + 1), Text: proto3 + numbered(`import public "%d";`, i)})
	}
	for _, c := range []struct {
		want, text string
		imports    []schema.Import
	}{
		{"is empty", " ", nil},
		{"syntax error", "message {", nil},
		{"nor a descriptor", "abcd", nil},
		{"Lost", proto3 + "message M { Lost a = 1; }", nil},
		{"2024", `edition = "2024";`, nil},
		{"add a reference", `import "testdata/order.proto";`, nil},
		{"imports itself", `import "a";`, []schema.Import{{Name: "a", Text: `import "b";`}, {Name: "b", Text: `import "a";`}}},
		{"fewer public", `import "60";`, tangle},
		{"steps", `import "10"; package ` + strings.Repeat("a.", 90) + "a; message M {" + numbered("M f%d = %[1]d;", 500) + "}", tangle},
		{"100 references", proto3, make([]schema.Import, 101)},
		{"1048576 bytes", proto3 + strings.Repeat(" ", schema.BytesMax), nil},
		{"levels", strings.Repeat("message M {", 50_000), nil},
		{"levels", "option (a)" + strings.Repeat(".a", 500) + " = 1;", nil},
		{"parts", strings.Repeat(";", 1_000_000), nil},
		{"parts", base64.StdEncoding.EncodeToString(bytes.Repeat([]byte("\x22\x00"), 300_000)), nil},
		{"parts", "option (a) = {" + strings.Repeat("a {", 90) + strings.Repeat("b {}", 1000), nil},
		{"steps", "enum E {" + numbered("V%d = %[1]d;", 9000) + "} option (a) = { e: [" + strings.Repeat("V9000,", 20_000) + "V1] };", nil},
		{"together", "package " + strings.Repeat("a", 500) + ";" + numbered("message M%d {}", 35_000), nil},
		{"members", "enum E {" + numbered("V%d = %[1]d;", membersMax+1) + "}", nil},
		{"512 bytes", "service " + strings.Repeat("s", 600) + "{}", nil},
	} {
		for _, isLax := range []bool{false, true} {
			_, err := Parse(schema.Source{Text: c.text, Imports: c.imports, IsLax: isLax})
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%.40s: %v, want %s", c.text, err, c.want)
			}
		}
	}
	_, err := Parse(schema.Source{Text: `import "a";`, Imports: []schema.Import{{Name: "a", Text: proto2}, {Name: "a", Text: proto3}}})
	if err == nil || !strings.Contains(err.Error(), "two versions") {
		t.Errorf("two versions of an import: %v", err)
	}
}

func TestParse_AChainOfImportsBeyondWhatIsIndexed(t *testing.T) {
	chain := []schema.Import{{Name: "0", Text: "message M0 {}"}, {Name: "large", Text: numbered("message L%d {}", indexedMax/50)}}
	for i := range 98 {
		text := fmt.Sprintf(`import "%d"; message M%d { map<string, M%[1]d> m = 1; }`, i, i+1)
		chain = append(chain, schema.Import{Name: fmt.Sprint(i + 1), Text: text})
	}
	p := mustParse(t, `import "large"; import "98"; message M { optional M98 m = 1; }`, chain...)
	if got := describe(p.Root.Messages().Get(0).Fields().Get(0).Message().Fields().Get(0)); got != "map<string, message M97>" {
		t.Error(got)
	}
}

// The input is parsed both as .proto text and as a serialized descriptor.
func FuzzParse(f *testing.F) {
	for _, name := range samples {
		raw, err := base64.StdEncoding.DecodeString(testdata(f, name+".base64"))
		check(f, err)
		f.Add(raw, false)
		f.Add([]byte(testdata(f, name+".proto")), true)
	}
	f.Fuzz(func(t *testing.T, data []byte, isLax bool) {
		for _, text := range []string{string(data), base64.StdEncoding.EncodeToString(data)} {
			p, err := Parse(schema.Source{Text: text, IsLax: isLax})
			if err != nil {
				continue
			}
			if utf8.ValidString(text) && !utf8.ValidString(p.Text()) {
				t.Fatalf("JSON cannot carry its text: %q", p.Text())
			}
			stored := schema.Source{Text: p.Text(), IsLax: true}
			again, err := Parse(stored)
			check(t, err)
			var c schema.Comparison
			again.Reads(p, &c)
			if !bytes.Equal(again.Form(), p.Form()) || again.Text() != p.Text() || len(c.Findings) > 0 {
				t.Fatalf("its text is another schema: %v\n%s", c.Findings, p.Text())
			}
			serialized, err := Serialize(stored)
			check(t, err)
			for _, answer := range []string{p.Text(), serialized} {
				_, err := Link("a", answer, references{}.text)
				check(t, err)
			}
		}
	})
}
