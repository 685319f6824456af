package protofile

import (
	"bytes"
	"strings"
	"testing"

	"holdfast/internal/protocol/schema"
)

func TestDashes_InAPackageAreKeptInTheTextAndTheID(t *testing.T) {
	const body = `; // a-b.c
		message Envelope { .db-1.public.Value after = 1 [json_name = "a-b.c"]; float f = 2; } message Value { string op = 1; }`
	dashed := mustParse(t, proto3+"package db-1.public"+body)
	scrubbed := mustParse(t, proto3+"package db_1.public"+strings.ReplaceAll(body, "db-1", "db_1"))
	if dashed.Text() != proto3+"package db-1.public"+body || !bytes.Contains(dashed.Form(), []byte("a-b.c")) {
		t.Errorf("the text is %s, and the form %s", dashed.Text(), dashed.Form())
	}
	if bytes.Equal(dashed.Form(), scrubbed.Form()) {
		t.Error("db-1 and db_1 have the same id")
	}
	var same, renamed schema.Comparison
	dashed.Reads(mustParse(t, dashed.Text()), &same)
	if scrubbed.Reads(dashed, &renamed); len(same.Findings) != 0 || len(renamed.Findings) != 1 {
		t.Errorf("the same package: %v; another package: %v", same.Findings, renamed.Findings)
	}
	if _, err := Parse(schema.Source{Text: proto3 + "package a-b; message M { string a-b = 1; }"}); err == nil {
		t.Error("a field with a dash was accepted")
	}
}

// Kafka Connect uses Confluent's options without importing them, so the registry prints its schemas again.
func TestDashes_SurvivePrinting(t *testing.T) {
	shared := schema.Import{Name: "source.proto", Text: proto3 + "package io.my-co.common; message Source {}"}
	const option = `string op = 1 [(confluent.field_meta) = { doc: "db_1.x" }];`
	for text, wants := range map[string][]string{
		"package db-1.orders; message M { " + option + " M next = 2; }": {"package db-1.orders;", `"db_1.x"`},
		`package io.db; import "source.proto"; message M { ` + option + " io.my-co.common.Source s = 2; }": {"package io.db;",
			"io.my-co.common.Source s"},
	} {
		printed := mustParse(t, proto3+text, shared).Text()
		for _, want := range append(wants, `import "confluent/meta.proto"`) {
			if !strings.Contains(printed, want) {
				t.Errorf("%q is missing from\n%s", want, printed)
			}
		}
	}
}
