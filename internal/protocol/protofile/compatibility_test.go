package protofile

import (
	"errors"
	"strings"
	"testing"

	"holdfast/internal/protocol/schema"
)

func kindsOfFindings(t failer, reader, writer *parsed) string {
	t.Helper()
	var c schema.Comparison
	reader.Reads(writer, &c)
	check(t, c.Err())
	var kinds []string
	for _, f := range c.Findings {
		if !strings.Contains(f.Text, "the reader") || !strings.Contains(f.Text, "the writer") || !strings.Contains(f.Text, "; ") {
			t.Fatalf("a side or the cure is missing: %s", f.Text)
		}
		kinds = append(kinds, f.Kind)
	}
	return strings.Join(kinds, " ")
}

func TestReads_Changes(t *testing.T) {
	m2 := func(body string) string { return proto2 + "message M {" + body + "}" }
	m3 := func(body string) string { return proto3 + "message M {" + body + "}" }
	const entry, extended = "message E { string key = 1; M value = 2; }", "message M { extensions 1; } extend M "
	for _, c := range []struct{ before, after, backward, forward string }{
		{m3("int32 a = 1;"), m3("optional int64 b = 1; M c = 2; map<int32, M> d = 3;"), "", ""},
		{m3("int32 a = 1;"), m3("sint32 a = 1;"), typeMismatch, typeMismatch},
		{m3("float a = 1;"), m3("fixed32 a = 1;"), typeMismatch, typeMismatch},
		{m3("string a = 1;"), m3("bytes a = 1;"), "", typeMismatch},
		{m3("int32 a = 1;"), m3("repeated int32 a = 1;"), "", repeatedMismatch},
		{m2("repeated int32 a = 1;"), m3("repeated int32 a = 1;"), "", ""},
		{m3("map<string, M> a = 1;"), m3("map<string, M> b = 1;"), "", ""},
		{m3("map<string, M> a = 1;"), m3("map<int32, M> a = 1;"), typeMismatch, typeMismatch},
		{m3(entry + "map<string, M> a = 1;"), m3(entry + "repeated E a = 1;"), "", repeatedMismatch},
		{m3("message N {} N a = 1;"), m3("message N {} M a = 1;"), typeMismatch, typeMismatch},
		{m3(""), m3("message N {}"), "", messageMissing},
		{"message A {} message B {}", "message B {} message A {}", "", ""},
		{"package a;", "package b;", packageMismatch, packageMismatch},
		{m2(""), m2("required M a = 1;"), requiredMissing, ""},
		{m2("optional M a = 1;"), m2("required M a = 1;"), requiredMissing, ""},
		{m3("int32 a = 1;"), m2("optional int32 a = 1 [default = 5];"), defaultMismatch, ""},
		{m3("enum E { A = 0; } E e = 1;"), m3("enum E { A = 0; B = 1; } E e = 1;"), "", ""},
		{m2("enum E { A = 0; } optional E e = 1;"), m2("enum E { A = 0; B = 1; } optional E e = 1;"), "", enumValueMissing},
		{m2("enum E { A = 0; } optional E e = 1;"), m2("optional int32 e = 1;"), "", enumValueMissing},
		{m3("M a = 1;"), m3("oneof o { M a = 1; M b = 2; }"), "", ""},
		{m3("M a = 1; M b = 2;"), m3("oneof o { M a = 1; M b = 2; }"), oneofConflict, ""},
		{m3("oneof o { M a = 1; }"), m3("oneof p { M a = 1; M b = 2; }"), "", oneofFieldMissing},
		{extended + "{ optional M a = 1; }", extended + "{ optional bool a = 1; }", typeMismatch, typeMismatch},
		{m3("M a = 1;"), `edition = "2023"; message M { M a = 1 [features.message_encoding = DELIMITED]; }`, typeMismatch, typeMismatch},
	} {
		before, after := mustParse(t, c.before), mustParse(t, c.after)
		backward, forward := kindsOfFindings(t, after, before), kindsOfFindings(t, before, after)
		if backward != c.backward || forward != c.forward {
			t.Errorf("%+v: backward %q, forward %q", c, backward, forward)
		}
	}
}

func TestReads_TypesInImports(t *testing.T) {
	with := func(text string) *parsed {
		return mustParse(t, proto3+`import "n"; message M { N n = 1; }`, schema.Import{Name: "n", Text: proto3 + text})
	}
	reader := with("message N { int32 a = 1; }")
	for writer, want := range map[*parsed]string{
		with("message N { string a = 1; }"):                        typeMismatch,
		with("message N {} message Unused {}"):                     "",
		mustParse(t, proto3+"message M { N n = 1; } message N {}"): "",
	} {
		if got := kindsOfFindings(t, reader, writer); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestReads_GivesUpWithoutAVerdict(t *testing.T) {
	p := mustParse(t, "enum E {"+numbered("V%d = %[1]d;\n", 1500)+"} message M {"+numbered("optional E f%d = %[1]d;\n", 1500)+"}")
	var c schema.Comparison
	p.Reads(p, &c)
	if !errors.Is(c.Err(), schema.ErrTooComplex) {
		t.Error(c.Err())
	}
}
