package decode_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/decodetest"
	"holdfast/internal/ops/decode/protobuf"
	"holdfast/internal/platform/clock"
)

const people = `syntax = "proto3"; message Person { string name = 1; } message Pet { int32 legs = 1; }`

func TestReader_WhatSerializersWrite(t *testing.T) {
	const standard = `syntax = "proto3"; package google.protobuf; `
	avro := func(text string) sr.Schema { return sr.Schema{Schema: text} }
	proto := func(text string) sr.Schema { return sr.Schema{Type: sr.TypeProtobuf, Schema: text} }
	for name, c := range map[string]struct {
		schema        sr.Schema
		payload, want string // want is empty if the payload must stay undecoded
	}{
		"bytes have no length": {avro(`"bytes"`), "\x04ab", `"BGFi"`},
		"bytes in a union":     {avro(`["null","bytes"]`), "\x02\x04ab", `"YWI="`},
		"zeros behind Avro":    {avro(`"string"`), "\x04ab\x00\x00", `"ab"`},
		"more behind Avro":     {avro(`"string"`), "\x04ab\x00\x01", ""},
		"a null namespace":     {avro(`{"type":"enum","name":"E","namespace":null,"symbols":["A"]}`), "\x00", `"A"`},
		"no indexes":           {proto(people), "\x0a\x08John Doe", `{"name":"John Doe"}`},
		"unsigned indexes":     {proto(people), "\x01\x01\x08\x04", `{"legs":4}`},
		"no indexes, and text": {proto(people), "hi", ""},
		"indexes of nothing":   {proto(people), "\x02\x08\x08\x04", ""},
		"added fields": {proto(people), "\x00\x0a\x01A\x18\x07\x12\x02hi\x18\x08\x25\x01\x00\x00\x00\x2a\x01\xff",
			`{"name":"A","2":"hi","3":[7,8],"4":"0x00000001","5":{"base64":"/w=="}}`},
		"a Timestamp": {proto(standard + `message Timestamp { int64 seconds = 1; int32 nanos = 2; }`), "\x00\x08\x01",
			`"1970-01-01T00:00:01Z"`},
		"a wrapper":            {proto(standard + `message StringValue { string value = 1; }`), "\x00\x0a\x01a", `"a"`},
		"a wrapper with extra": {proto(standard + `message StringValue { string value = 1; }`), "\x00\x0a\x01a\x10\x01", ""},
	} {
		fake := decodetest.NewRegistry(t)
		fake.Fake.SeedSchema("s", 1, decodetest.FreeID, c.schema)
		record := decode.Record{Value: decodetest.Framed(decodetest.FreeID, c.payload)}
		if got := decoderOf(t, fake).Page(decode.Limits{}).Value(t.Context(), record); string(got.JSON) != c.want {
			t.Errorf("%s: %s, %v; want %s", name, got.JSON, got.Err, c.want)
		}
	}
}

func TestAsMessage_WithAndWithoutFraming(t *testing.T) {
	file, err := protobuf.Compile("people.proto", people, nil)
	if err != nil {
		t.Fatal(err)
	}
	person, err := file.Named("Person")
	if err != nil {
		t.Fatal(err)
	}
	page := decode.New(decode.Options{Clock: clock.Real{}, Value: decode.AsMessage(person)}).Page(decode.Limits{})
	const id = "\x00\x00\x00\x00\x03"
	for value, want := range map[string]string{
		id + "\x0a\x08John Doe":          `{"name":"John Doe"}`,
		id + "\x0a\x04John":              `{"name":"John"}`, // also parses as five message indexes
		id + "\x02\x08\x0a\x01A\x10\x01": `{"name":"A","2":1}`,
		id + "\x01\x01\x0a\x01A":         `{"name":"A"}`,
		id + "hi":                        "",
		"\x0a\x01A\x10\x01":              `{"name":"A","2":1}`,
		"hi":                             "", // parses as field 13, with no known field
	} {
		if got := page.Value(t.Context(), decode.Record{Value: []byte(value)}); string(got.JSON) != want {
			t.Errorf("%q: %s, %v; want %s", value, got.JSON, got.Err, want)
		}
	}
}
